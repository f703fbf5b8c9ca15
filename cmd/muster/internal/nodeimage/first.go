//go:build linux && !client

package nodeimage

import (
	"context"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/model"
)

// unrequestedMark returns the path of a file that exists while the node has the image minimal only because its agent
// has built it. Scripts that start an agent and then run `muster image build-minimal` count on that command to succeed,
// although it refuses an image that exists.
func unrequestedMark(stateDir string) string {
	return filepath.Join(stateDir, "images", ".minimal-unrequested")
}

// BuildFirstImage builds the image minimal on a node that has no image at all, so that the first launch works. It
// reports whether it has built the image. UNAVAILABLE or INVALID: the machine has no static busybox.
func BuildFirstImage(ctx context.Context, stateDir string) (bool, error) {
	store := OpenStore(stateDir)
	own, err := store.List()
	if err != nil {
		return false, err
	}
	pulled, err := store.Pulled()
	if err != nil {
		return false, err
	}
	if len(own) > 0 || len(pulled) > 0 {
		return false, nil
	}
	if _, err := store.BuildMinimal(ctx, ""); err != nil {
		return false, err
	}
	return true, os.WriteFile(unrequestedMark(stateDir), nil, 0o644)
}

// BuildMinimal builds the image minimal on request. The first request accepts the image that the agent has built,
// unless the request names another busybox.
func BuildMinimal(ctx context.Context, stateDir, busybox string) (image.Image, error) {
	store := OpenStore(stateDir)
	wasUnrequested := os.Remove(unrequestedMark(stateDir)) == nil
	made, err := store.BuildMinimal(ctx, busybox)
	if model.CodeOf(err) != model.AlreadyExists || !wasUnrequested {
		return made, err
	}
	existing, findErr := store.Find(image.Minimal)
	if findErr != nil {
		return image.Image{}, findErr
	}
	if wanted, _ := image.FindBusybox(busybox); wanted != existing.Source {
		return image.Image{}, err
	}
	return existing, nil
}

// OpenStore returns the images in an agent's state directory.
func OpenStore(stateDir string) *image.Store { return image.Open(filepath.Join(stateDir, "images")) }
