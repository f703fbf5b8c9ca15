package simulation_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// baseTag is the image of databases and migrations. It never moves.
const baseTag = "images.test/base:1"

// brokenDigest begins the digests of images whose programs exit.
const brokenDigest = "sha256:bad"

// imageTags is an OCI registry that has every tag.
type imageTags struct {
	moved sync.Map // the digest by reference
	moves int
}

func (r *imageTags) move(reference string, isBroken bool) {
	r.moves++
	prefix := "sha256:000"
	if isBroken {
		prefix = brokenDigest
	}
	r.moved.Store(reference, fmt.Sprintf("%s%061x", prefix, r.moves))
}

func (r *imageTags) Digest(_ context.Context, reference string, _ model.RegistryLogin) (string, error) {
	if digest, ok := r.moved.Load(reference); ok {
		return digest.(string), nil
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(reference))), nil
}

func (r *imageTags) Pull(ctx context.Context, order base.PullOrder) error {
	_, digest, isPinned := strings.Cut(order.Reference, "@")
	if !isPinned {
		digest, _ = r.Digest(ctx, order.Reference, order.Login)
	}
	return order.Keep(model.Image{Digest: digest, OCI: &model.OCIImage{Architectures: order.Architectures}})
}

func (r *imageTags) Verify(context.Context, model.RegistryLogin) error { return nil }

func (r *imageTags) HasLayers([]string) []string { return nil }

// nodeImages downloads images to a host.
type nodeImages struct{ h *host }

func (s nodeImages) list() []string {
	images, _ := drivertest.NewFake(s.h.host).Images(context.Background()) // a fake's never fail
	return images
}

// Has denies every image, because the host needs it under each of its names.
func (s nodeImages) Has(string) bool { return false }

func (s nodeImages) Pull(ctx context.Context, name, digest string) error {
	image := model.ImageRef(name, digest)
	if !slices.Contains(s.list(), image) && !sleep(ctx, 700*time.Millisecond) {
		return ctx.Err()
	}
	s.h.mu.Lock()
	defer s.h.mu.Unlock()
	if images := s.list(); !slices.Contains(images, image) {
		s.h.host.SetImages(append(images, image)...)
	}
	return nil
}

func (s nodeImages) Retire(map[string]bool) (func() error, error) {
	return func() error { return nil }, nil
}
