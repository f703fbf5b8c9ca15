package checkouts

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
)

// Check returns INVALID if a checkout, which may be nil, exceeds a limit.
func Check(c *model.Checkout) error {
	if c == nil {
		return nil
	}
	most := max(len(c.Variables), len(c.EnvFiles), len(c.Paths), len(c.Files))
	err := base.CheckCount("checkout", most, model.MaxCheckoutEntries)
	texts := append([]string{c.ID, c.Repository}, c.EnvFiles...)
	for _, o := range c.Variables {
		texts = append(texts, o.Name, o.EnvFile)
	}
	for _, p := range c.Paths {
		texts = append(texts, p.Source, p.Location, p.Identity, p.ChangedAt)
	}
	for _, f := range c.Files {
		texts = append(texts, f.Source)
	}
	for _, text := range texts {
		err = cmp.Or(err, model.CheckText("checkout", text, model.MaxMapValueBytes))
	}
	return cmp.Or(err, checkInputFiles(c), model.CheckText("checkout.id", c.ID, model.MaxNameBytes))
}

// Last returns the last checkout of a project, or the zero value.
func Last(applied model.AppliedProject) model.Checkout {
	return *cmp.Or(applied.Checkout, &model.Checkout{})
}

// IsOtherSource reports whether a request comes from another description than the last version of its project.
func (in *Request) IsOtherSource(applied model.AppliedProject) bool {
	last := Last(applied)
	if in.Checkout != nil && last.ID != "" && in.Checkout.ID == last.ID { // it may have been renamed
		return false
	}
	if in.Checkout == nil || in.Checkout.Repository == "" || last.Repository == "" {
		return applied.Source != in.Source
	}
	gotRemote := path.IsAbs(last.Repository) && !path.IsAbs(in.Checkout.Repository) && applied.Source == in.Source
	return in.Checkout.Repository != last.Repository && !gotRemote
}

// compareCheckout replaces the checkout of a request by the form to store, and warns of its differences from the last.
func (r *Area) compareCheckout(ctx context.Context, in *Request) error {
	if in.Checkout == nil || r.core.MountedFiles == nil {
		in.Checkout = nil
		return nil
	}
	keyed, err := r.withKeyedChecksums(ctx, *in.Checkout)
	if err != nil {
		return err
	}
	v := r.core.View()
	in.warnOfBorrowedValues(ctx, v, keyed)
	in.Checkout = &keyed
	applied, live := projects.AppliedOf(v, in.Name), ComparedVersion(v, in.Name)
	in.takeOrigin(live.Origin)
	in.warnOfMissingContent(applied, live.Origin)
	in.compareVariables(v, Last(applied), live)
	r.reuseMountedFiles(in, applied)
	r.comparePaths(ctx, in)
	return nil
}

// withKeyedChecksums returns a copy with keyed checksums, so that nobody can use them to test a guessed password. The
// ids of mounted files are keyed too.
func (r *Area) withKeyedChecksums(ctx context.Context, c model.Checkout) (_ model.Checkout, err error) {
	const short, whole = 16, 64
	key := func(checksum *string, length int) {
		if *checksum != "" && err == nil {
			*checksum, err = r.core.MountedFiles.ID(ctx, *checksum)
			*checksum = fmt.Sprintf("%.*s", length, *checksum)
		}
	}
	c.Variables = slices.Clone(c.Variables)
	for k := range c.Variables {
		key(&c.Variables[k].Checksum, short)
	}
	c.Inputs = base.Edited(c.Inputs, func(f *model.InputFile) { key(&f.Checksum, short) })
	c.Paths = slices.Clone(c.Paths)
	for k := range c.Paths {
		key(&c.Paths[k].Fingerprint, short)
	}
	c.Files = slices.Clone(c.Files)
	for k := range c.Files {
		key(&c.Files[k].Checksum, whole)
		key(&c.Files[k].Content, short)
	}
	return c, err
}

// reuseMountedFiles keeps the files of the last version if they differ only as those of two checkouts do. A chmod or
// chown within one checkout is a change.
func (r *Area) reuseMountedFiles(in *Request, applied model.AppliedProject) {
	last, former, reused := Last(applied), map[string]model.CheckoutFile{}, map[string]string{}
	for _, f := range last.Files {
		former[f.Source] = f
	}
	for k := range in.Checkout.Files {
		f := &in.Checkout.Files[k]
		f.Mounted = f.Checksum
		old := former[f.Source]
		wasEditedHere := last.ID == in.Checkout.ID && old.Checksum != f.Checksum
		same := old.Content == f.Content && !wasEditedHere
		if same && old.Mounted != "" && r.core.MountedFiles.Retain(old.Mounted) == nil {
			f.Mounted = old.Mounted
			reused[f.Checksum] = old.Mounted
		}
	}
	for _, m := range in.Apps {
		mounts := slices.Clone(m.Runtime.MountFiles)
		for k := range mounts {
			mounts[k].ID = cmp.Or(reused[mounts[k].ID], mounts[k].ID)
		}
		m.Runtime.MountFiles = mounts
	}
}

// NextCheckout returns the checkout to store. It keeps what is known of the paths that this one lacks.
func (in *Request) NextCheckout(applied model.AppliedProject) *model.Checkout {
	last := Last(applied)
	if in.Checkout == nil {
		if applied.Checkout == nil || applied.Source == in.Source {
			return applied.Checkout
		}
		return &model.Checkout{Variables: last.Variables, Paths: last.Paths}
	}
	paths := map[string]model.CheckoutPath{}
	for _, p := range last.Paths {
		if last.ID != in.Checkout.ID { // the time says nothing about the files of this checkout
			p.ChangedAt = ""
		}
		paths[p.Source] = p
	}
	for _, p := range in.Checkout.Paths {
		if old := paths[p.Source]; p.Fingerprint == "" && old.Fingerprint != "" && !IsInPlace(in.Binds, p.Source) {
			old.KeepsData, old.ChangedAt = p.KeepsData, p.ChangedAt
			p = old
		}
		paths[p.Source] = p
	}
	next := *in.Checkout
	next.Paths = nil
	for _, b := range applied.Binds {
		if p, known := paths[b.Source]; known {
			next.Paths = append(next.Paths, p)
		}
	}
	return &next
}
