package registry

import (
	"context"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Image returns the server's image of that name, or nil when there is none.
func (r *Registry) Image(name string) *muster.Image { return r.View().Image(name) }

// Images returns a page of the server's images in order of their name.
func (r *Registry) Images(page muster.PageInput) (*muster.ImageConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := parseNamedEdge(page.After, imageEdge, func(name string) bool { return r.Image(name) != nil })
	if err != nil {
		return nil, err
	}
	v := r.View()
	images, info := take(state.Where(v.ImagesFrom(after), func(i *muster.Image) bool { return i.Name != after }),
		limit, after, func(i *muster.Image) string { return imageEdge + i.Name })
	c := &muster.ImageConnection{Edges: make([]*muster.ImageEdge, 0, len(images)), PageInfo: info, Count: func() int { return count(v.Images()) }}
	for _, i := range images {
		c.Edges = append(c.Edges, &muster.ImageEdge{Cursor: edge(imageEdge + i.Name), Node: i})
	}
	return c, nil
}

// PutImage gives a stored archive a name. If the name belonged to another archive, it moves; instances launched from
// that archive are not affected. Importing the same archive again changes nothing.
func (r *Registry) PutImage(ctx context.Context, in muster.Image) (*muster.Image, int64, error) {
	if err := wholeCluster(ctx); err != nil {
		return nil, 0, err
	}
	if err := muster.CheckName("name", in.Name); err != nil {
		return nil, 0, err
	}
	if err := muster.CheckDigest("digest", in.Digest); err != nil {
		return nil, 0, err
	}
	in.Source = muster.Printable(in.Source, muster.MaxReasonBytes)
	var out *muster.Image
	revision, err := r.mutate(ctx, func(v View, w *Writes) error {
		before := v.Image(in.Name)
		if before != nil && before.Digest == in.Digest {
			out = before
			return nil
		}
		next := in
		next.ImportedAt = state.Stamp(r.opts.Now())
		out = &next
		reason := "imported"
		if before != nil {
			reason = "imported anew"
		}
		w.Image(out, reason)
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// RemoveImage deletes an image's name, so that no new instance can be launched from it. It returns the image and the
// number of instances that still use its archive, which is retained until they are terminated.
func (r *Registry) RemoveImage(ctx context.Context, name string) (out *muster.Image, usedBy int, revision int64, err error) {
	if err := wholeCluster(ctx); err != nil {
		return nil, 0, 0, err
	}
	if err := muster.CheckName("name", name); err != nil {
		return nil, 0, 0, err
	}
	revision, err = r.mutate(ctx, func(v View, w *Writes) error {
		if out = v.Image(name); out == nil {
			return muster.Errorf(muster.NotFound, "there is no image %q: see the list of images", name)
		}
		usedBy = count(state.Where(v.Instances(),
			func(i *muster.Instance) bool { return i.ImageDigest == out.Digest && i.Status != muster.Terminated }))
		gone := *out
		w.ForgetImage(&gone, "removed")
		return nil
	})
	if err != nil {
		return nil, 0, 0, err
	}
	return out, usedBy, revision, nil
}

// ImageDigests returns the digests of all archives in use: those of images, and those of instances that are not
// terminated.
func (r *Registry) ImageDigests() map[string]bool {
	v, needed := r.View(), map[string]bool{}
	for i := range v.Images() {
		needed[i.Digest] = true
	}
	for i := range v.Instances() {
		if i.ImageDigest != "" && i.Status != muster.Terminated {
			needed[i.ImageDigest] = true
		}
	}
	return needed
}

// digestOf returns the digest of the server's image of that name. It returns "" when the server has none; the name then
// means an image of the node.
func digestOf(v View, name string) string {
	if image := v.Image(name); image != nil {
		return image.Digest
	}
	return ""
}
