package imagebuild

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imageupload"
)

// exportMissing writes the built image to a new directory in the format of docker save, without the layers that the
// server has. Only podman and buildah on Linux can do that: they skip a layer whose file exists in an OCI layout.
func (b *Build) exportMissing(ctx context.Context, api *client.Client, built builtImage, dir string) error {
	isUsablePath := filepath.IsAbs(dir) && !strings.Contains(dir, ":") // a colon would begin a tag
	if b.Builder == "docker" || runtime.GOOS != "linux" || len(built.layers) == 0 || !isUsablePath {
		return errors.ErrUnsupported
	}
	stored, err := api.StoredLayers(ctx, built.layers)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(dir, "blobs", "sha256"), 0o700); err != nil {
		return err
	}
	unsent := []string{"index.json", "oci-layout"}
	for _, digest := range built.layers {
		if !slices.Contains(stored, digest) {
			continue
		}
		unsent = append(unsent, blobPath(digest))
		if err := os.WriteFile(filepath.Join(dir, blobPath(digest)), nil, 0o600); err != nil {
			return err
		}
	}
	// Docker's format of manifests leaves the configuration as it is, with its HEALTHCHECK.
	if err := b.command(ctx, "push", "--quiet", "--format", "v2s2", b.tag(), "oci:"+dir).Run(); err != nil {
		return err
	}
	if err := writeSavedManifest(dir); err != nil {
		return err
	}
	for _, name := range unsent {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

func blobPath(digest string) string { return "blobs/" + strings.Replace(digest, ":", "/", 1) }

// writeSavedManifest adds manifest.json to an OCI layout. The server then names the image by its configuration, which
// does not depend on the layers that were left out.
func writeSavedManifest(dir string) error {
	var index, manifest struct {
		Config            struct{ Digest string }
		Manifests, Layers []struct{ Digest string }
	}
	if err := readJSON(filepath.Join(dir, "index.json"), &index); err != nil {
		return err
	}
	if len(index.Manifests) != 1 {
		return errors.ErrUnsupported
	}
	if err := readJSON(filepath.Join(dir, blobPath(index.Manifests[0].Digest)), &manifest); err != nil {
		return err
	}
	saved := imageupload.SavedImage{Config: blobPath(manifest.Config.Digest)}
	for _, l := range manifest.Layers {
		saved.Layers = append(saved.Layers, blobPath(l.Digest))
	}
	text, _ := json.Marshal([]imageupload.SavedImage{saved}) // cannot fail for strings
	return os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o600)
}

func readJSON(path string, to any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, to)
}
