package oci

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Limits of what is read into memory.
const (
	maxDocument  = 4 << 20 // bytes of an index, a manifest or a configuration
	maxManifests = 32      // read for one image
)

// Image is an image whose layers have not been read yet.
type Image struct {
	Digest    string
	Platforms []Platform
	// Open reads a layer from an offset on. start is that offset, or 0 if the source cannot resume.
	Open func(ctx context.Context, b Blob, offset int64) (body io.ReadCloser, start int64, err error)
}

// Platform is an image for one architecture. Its Layers have only their digests.
type Platform struct {
	model.ImagePlatform
	Blobs []Blob // one for each layer
}

// Blob is the file of a layer, which is usually compressed.
type Blob struct {
	Digest string // empty: unknown, as in the format of docker save
	Size   int64
	path   string // in a layout
}

type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int64             `json:"size"`
	Platform    *platform         `json:"platform"`
	Annotations map[string]string `json:"annotations"`
}

type platform struct {
	OS           string `json:"os"`
	Architecture string `json:"architecture"`
	Variant      string `json:"variant"`
}

func (p platform) String() string { return cmp.Or(p.OS, "?") + "/" + cmp.Or(p.Architecture, "?") }

// document is an index or a manifest.
type document struct {
	SchemaVersion int          `json:"schemaVersion"`
	ArtifactType  string       `json:"artifactType"`
	Subject       *descriptor  `json:"subject"`
	Manifests     []descriptor `json:"manifests"`
	Config        *descriptor  `json:"config"`
	Layers        []descriptor `json:"layers"`
}

// reader reads the document of a digest. kind is manifests or blobs.
type reader func(ctx context.Context, kind, digest string) ([]byte, error)

// resolver finds the platforms of one image.
type resolver struct {
	name          string // for messages
	read          reader
	architectures []string
	partial       bool // an index may list manifests that the source lacks

	found   []Platform
	others  []string // platforms that were not wanted
	visited int
}

func digestOf(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }

func (r *resolver) invalid(format string, args ...any) error {
	return model.Errorf(model.Invalid, "%s %s", r.name, fmt.Sprintf(format, args...))
}

// resolve returns the image of an index or a manifest, with at least one platform.
func (r *resolver) resolve(ctx context.Context, root []byte) (*Image, error) {
	if err := r.visit(ctx, root); err != nil {
		return nil, err
	}
	return r.image(digestOf(root))
}

func (r *resolver) image(digest string) (*Image, error) {
	if len(r.found) > 0 {
		slices.SortFunc(r.found, func(a, b Platform) int { return strings.Compare(a.Architecture, b.Architecture) })
		return &Image{Digest: digest, Platforms: r.found}, nil
	}
	has := "none"
	if slices.Sort(r.others); len(r.others) > 0 {
		has = model.Printable(strings.Join(slices.Compact(r.others), ", "), 300)
	}
	want := "linux/" + strings.Join(r.architectures, " or linux/")
	return nil, r.invalid("has no image for the architecture of the nodes, %s (it has %s): build it with --platform %s",
		want, has, "linux/"+r.architectures[0])
}

func (r *resolver) visit(ctx context.Context, data []byte) error {
	var d document
	switch err := json.Unmarshal(data, &d); {
	case err != nil:
		return r.invalid("has a manifest that is not valid JSON: %v", err)
	case d.SchemaVersion == 1:
		return r.invalid("has a manifest of Docker's obsolete schema 1: push it again with a current Docker")
	case d.Config != nil:
		return r.manifest(ctx, &d)
	case d.Manifests == nil:
		return r.invalid("is not a container image: its manifest has neither a configuration nor platforms")
	}
	// The lowest variant of an architecture runs on all of its machines.
	slices.SortStableFunc(d.Manifests, func(a, b descriptor) int { return strings.Compare(a.variant(), b.variant()) })
	for _, m := range d.Manifests {
		if m.Platform != nil && !r.wants(*m.Platform) {
			continue
		}
		if r.visited++; r.visited > maxManifests {
			return r.invalid("has more than %d manifests that name no platform", maxManifests)
		}
		data, err := r.verified(ctx, "manifests", m.Digest)
		if r.partial && model.CodeOf(err) == model.NotFound {
			continue
		}
		if err == nil && (len(d.Manifests) == 1 || !isAttachment(data)) {
			err = r.visit(ctx, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isAttachment reports whether a manifest is a signature, an attestation or another artifact beside an image.
func isAttachment(manifest []byte) bool {
	var d document
	if json.Unmarshal(manifest, &d) != nil || d.Config == nil {
		return false
	}
	attests := func(l descriptor) bool { return strings.Contains(l.MediaType, "json") }
	return d.Subject != nil || !isImageConfig(d.Config.MediaType) || slices.ContainsFunc(d.Layers, attests)
}

func isImageConfig(mediaType string) bool {
	return mediaType == "application/vnd.oci.image.config.v1+json" ||
		mediaType == "application/vnd.docker.container.image.v1+json"
}

func (d descriptor) variant() string {
	if d.Platform == nil {
		return ""
	}
	return d.Platform.Variant
}

// wants reports whether a platform is needed and has not been found yet.
func (r *resolver) wants(p platform) bool {
	if p.OS == "linux" && slices.Contains(r.architectures, p.Architecture) {
		return !slices.ContainsFunc(r.found, func(f Platform) bool { return f.Architecture == p.Architecture })
	}
	if p.OS != "unknown" { // attestations
		r.others = append(r.others, p.String())
	}
	return false
}

func (r *resolver) verified(ctx context.Context, kind, digest string) ([]byte, error) {
	if model.CheckDigest("digest", digest) != nil {
		return nil, r.invalid("refers to %.100q, which is not a SHA-256 digest", digest)
	}
	data, err := r.read(ctx, kind, digest)
	if err == nil && digestOf(data) != digest {
		return nil, r.invalid("is damaged: the document %s has the digest %s", digest, digestOf(data))
	}
	return data, err
}

func (r *resolver) manifest(ctx context.Context, d *document) error {
	switch kind := d.Config.MediaType; {
	case strings.Contains(kind, "helm"):
		return r.invalid("is a Helm chart, not a container image: use the image that the chart's values name")
	case !isImageConfig(kind):
		return r.invalid("is an artifact of the type %.200q, not a container image", cmp.Or(d.ArtifactType, kind))
	}
	var blobs []Blob
	for _, l := range d.Layers {
		if !strings.Contains(l.MediaType, "tar") || strings.HasSuffix(l.MediaType, "+encrypted") {
			return r.invalid("is not an image that muster can run: it has a layer of the type %.200q", l.MediaType)
		}
		if model.CheckDigest("digest", l.Digest) != nil || l.Size < 0 {
			return r.invalid("has a layer with the invalid digest %.100q or size %d", l.Digest, l.Size)
		}
		blobs = append(blobs, Blob{Digest: l.Digest, Size: l.Size, path: blobPath(l.Digest)})
	}
	config, err := r.verified(ctx, "blobs", d.Config.Digest)
	if err != nil {
		return err
	}
	return r.add(config, blobs)
}

// add adds the image of a configuration, if its platform is wanted.
func (r *resolver) add(config []byte, blobs []Blob) error {
	var c configFile
	if err := json.Unmarshal(config, &c); err != nil {
		return r.invalid("has a configuration that cannot be read: %v", err)
	}
	if !r.wants(c.platform) {
		return nil
	}
	if len(blobs) > model.MaxLayers {
		return model.Errorf(model.Limit, "%s has %d layers, and at most %d are allowed: merge steps of its build",
			r.name, len(blobs), model.MaxLayers)
	}
	if len(blobs) != len(c.RootFS.DiffIDs) {
		return r.invalid("is damaged: it has %d layers, and its configuration names %d",
			len(blobs), len(c.RootFS.DiffIDs))
	}
	p, err := c.convert()
	if err != nil {
		return r.invalid("has a configuration that muster cannot run: %v", err)
	}
	r.found = append(r.found, Platform{ImagePlatform: p, Blobs: blobs})
	return nil
}

// readDocument reads a manifest or a configuration.
func readDocument(from io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, maxDocument+1))
	if len(data) > maxDocument {
		return nil, model.Errorf(model.Limit, "the image has a manifest or configuration of more than %d bytes",
			maxDocument)
	}
	return data, err
}
