package catalog

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const (
	tagTime = 3 * time.Second // for a registry to answer
	tagKept = 2 * time.Second // so that readers cannot flood a registry
)

// tags caches the latest lookup of each tag.
type tags struct {
	mu     sync.Mutex
	latest map[string]*tagLookup
}

type tagLookup struct {
	get     func() *model.ImageTag
	expires time.Time // zero while it runs
	found   bool
}

// ImageTag asks the registry of an image for the present digest of its tag. It returns nil if the image does not exist,
// or was not pulled by a tag.
func (r *Area) ImageTag(ctx context.Context, name string) *model.ImageTag {
	return r.readTag(ctx, pulledFrom(r.Image(name)), false)
}

// CurrentDigest returns the digest of a reference's tag, even if that was pushed a moment ago; "" if it is unknown.
func (r *Area) CurrentDigest(ctx context.Context, reference string) string {
	if tag := r.readTag(ctx, reference, true); tag != nil {
		return tag.Digest
	}
	return ""
}

// readTag returns nil for a reference without a tag. With fresh, it takes only a failure from the cache.
func (r *Area) readTag(ctx context.Context, reference string, fresh bool) *model.ImageTag {
	if reference == "" || r.ImageSource == nil || r.Logins == nil {
		return nil
	}
	ref, err := imageref.Parse(reference)
	if err != nil || ref.Digest != "" {
		return nil
	}
	r.tags.mu.Lock()
	for key, l := range r.tags.latest {
		if !l.expires.IsZero() && time.Now().After(l.expires) {
			delete(r.tags.latest, key)
		}
	}
	l := r.tags.latest[ref.String()]
	if l == nil || fresh && l.found {
		l = &tagLookup{}
		l.get = sync.OnceValue(func() *model.ImageTag { return r.lookUpTag(context.WithoutCancel(ctx), ref, l) })
		r.tags.latest[ref.String()] = l
	}
	r.tags.mu.Unlock()
	return l.get()
}

func (r *Area) lookUpTag(ctx context.Context, ref imageref.Ref, l *tagLookup) *model.ImageTag {
	ctx, cancel := context.WithTimeout(ctx, tagTime)
	defer cancel()
	var tag model.ImageTag
	login, _, err := r.login(ctx, ref.Registry)
	if err == nil {
		tag.Digest, err = r.ImageSource.Digest(ctx, ref.String(), login)
	}
	if err != nil {
		tag = model.ImageTag{Problem: base.AuditReason(err)}
	}
	r.tags.mu.Lock()
	defer r.tags.mu.Unlock()
	l.expires = time.Now().Add(tagKept)
	l.found = err == nil
	return &tag
}

// patientTagTime is the time for a registry to answer when no client waits.
const patientTagTime = 30 * time.Second

// LatestDigest asks a registry for the digest of a tag, with the caller's rights. It stores nothing.
func (r *Area) LatestDigest(ctx context.Context, reference string) (string, error) {
	ref, _, err := r.checkPull(ctx, model.PullImageInput{Reference: reference})
	if err != nil {
		return "", err
	}
	login, _, err := r.login(ctx, ref.Registry)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, patientTagTime)
	defer cancel()
	digest, err := r.ImageSource.Digest(ctx, reference, login)
	switch {
	case err == nil:
		return digest, model.CheckDigest("digest", digest)
	case ctx.Err() != nil:
		return "", model.Errorf(model.Unavailable, "%s did not answer within %s", ref.Registry, patientTagTime)
	}
	return "", err
}

// PullDigest pulls one version of a tag under the name TAG@DIGEST, so that the cluster's image of the tag stays.
func (r *Area) PullDigest(ctx context.Context, reference, digest string) (image *model.Image, err error) {
	ref, name, err := r.checkPull(ctx, model.PullImageInput{Reference: reference + "@" + digest})
	if err != nil {
		return nil, err
	}
	order := base.PullOrder{Reference: ref.String(), Architectures: r.Architectures()}
	order.Progress = func(int64, int64, error) {}
	order.Keep = func(i model.Image) (err error) {
		i.Name, i.Source, i.OCI.Reference = name, ref.String(), ref.String()
		image, _, err = r.PutImage(ctx, i)
		return err
	}
	if order.Login, _, err = r.login(ctx, ref.Registry); err != nil {
		return nil, err
	}
	err = r.ImageSource.Pull(ctx, order)
	return image, err
}
