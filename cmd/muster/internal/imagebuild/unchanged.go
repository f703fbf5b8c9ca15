package imagebuild

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imageupload"
	"github.com/muster-cloud/muster/internal/protocol/readahead"
)

// builtImage is an image in a builder. The zero value is one of which nothing is known.
type builtImage struct {
	id     string   // a digest: of its configuration, or in newer Dockers of an index
	layers []string // digests of the uncompressed layers
	// fingerprint changes with the content. Docker's id may change at each build, because of attestations.
	fingerprint string
}

// inspect describes the result of the build, as far as the builder can.
func (b *Build) inspect(ctx context.Context) builtImage {
	if b.hasSeveralPlatforms() { // a builder describes only one
		return builtImage{}
	}
	text, err := b.command(ctx, "inspect", "--type", "image", b.tag()).Output()
	if err != nil {
		return builtImage{}
	}
	if b.Builder == "buildah" {
		return parseBuildahImage(text)
	}
	return parseDockerImage(text)
}

func parseBuildahImage(text []byte) builtImage {
	var image struct {
		FromImageID string
		OCIv1       imageupload.LayerList
	}
	if json.Unmarshal(text, &image) != nil || image.FromImageID == "" {
		return builtImage{}
	}
	return builtImage{id: "sha256:" + image.FromImageID, layers: image.OCIv1.RootFS.DiffIDs, fingerprint: image.FromImageID}
}

// parseDockerImage also reads the output of podman.
func parseDockerImage(text []byte) builtImage {
	var images []struct {
		ID     string
		RootFS struct{ Layers []string }
	}
	var fields []map[string]any
	if json.Unmarshal(text, &images) != nil || json.Unmarshal(text, &fields) != nil {
		return builtImage{}
	}
	if len(images) != 1 || len(images[0].RootFS.Layers) == 0 {
		return builtImage{}
	}
	// A field that is unknown here counts as content, which at worst costs an export.
	for name := range strings.FieldsSeq("Id Descriptor Identity Metadata RepoTags RepoDigests Size VirtualSize") {
		delete(fields[0], name)
	}
	content, _ := json.Marshal(fields[0]) // it came from JSON
	return builtImage{
		id:          "sha256:" + strings.TrimPrefix(images[0].ID, "sha256:"),
		layers:      images[0].RootFS.Layers,
		fingerprint: fmt.Sprintf("%x", sha256.Sum256(content)),
	}
}

// findUnchanged returns for each name the server's image if that is the built one and has all its files, or else nil.
func (r *Builder) findUnchanged(ctx context.Context, built builtImage, names []string) []*client.Image {
	images := make([]*client.Image, len(names))
	if built.fingerprint == "" {
		return images
	}
	var reads []readahead.Read
	for _, name := range names {
		reads = append(reads, readahead.Call(r.API.Image, name), readahead.Call(r.API.CompleteImageDigest, name))
	}
	ctx = readahead.Fetch(ctx, reads...)
	for i, name := range names {
		stored, err := r.API.Image(ctx, name)
		if err != nil || stored.Name != name { // the import reports an error that lasts
			continue
		}
		complete, _ := r.API.CompleteImageDigest(ctx, name)
		isSame := stored.Digest == built.id || r.hasReceipt(built, stored)
		if isSame && complete == stored.Digest {
			images[i] = stored
		}
	}
	return images
}

// receipt returns the file in the user's cache which says that a built image has become one of the server. That is
// needed for Docker, whose ids differ from the server's digests. path is empty if there is no cache.
func (r *Builder) receipt(built builtImage, stored *client.Image) (path, text string) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", ""
	}
	name := fmt.Sprintf("%.16x", sha256.Sum256([]byte(r.CLI.DescribeCluster()+" "+stored.Name)))
	return filepath.Join(cache, "muster", "builds", name), built.fingerprint + " " + stored.Digest + "\n"
}

func (r *Builder) hasReceipt(built builtImage, stored *client.Image) bool {
	path, want := r.receipt(built, stored)
	text, err := os.ReadFile(path)
	return err == nil && string(text) == want
}

// writeReceipt ignores errors: without a receipt, the next build is exported.
func (r *Builder) writeReceipt(built builtImage, stored *client.Image) {
	path, text := r.receipt(built, stored)
	if path != "" && os.MkdirAll(filepath.Dir(path), 0o700) == nil {
		_ = os.WriteFile(path, []byte(text), 0o600)
	}
}
