package appstate

import (
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Followings are stored by the name of their project, in lower case. They outlast their schedules.
const Followings = state.Kind[Following](model.KindProjectFollowing)

// Following is the stored form of a model.ProjectFollowing.
type Following struct {
	model.ProjectFollowing
	Key      model.KeyID  `json:"key,omitempty"`      // of Actor
	Look     Look         `json:"look,omitzero"`      // zero while it is idle
	Failures int          `json:"failures,omitempty"` // of the last looks in a row
	Found    []FoundImage `json:"found,omitempty"`    // oldest first
}

// Look is one search for moved tags, with the update that follows from it.
type Look struct {
	ID        string         `json:"id"`
	By        state.Delegate `json:"by"`
	BeganAt   time.Time      `json:"beganAt"`
	Scheduled bool           `json:"scheduled,omitempty"`
	Apply     bool           `json:"apply,omitempty"`
	Withheld  string         `json:"withheld,omitempty"` // why it does not apply an update, although the schedule does
	Stopped   bool           `json:"stopped,omitempty"`
	// Told is the outcome that was announced for the same digests before, if any.
	Told model.TagUpdateOutcome `json:"told,omitempty"`
}

// FoundImage is a digest to which a followed tag has moved.
type FoundImage struct {
	Reference string `json:"reference"`
	Digest    string `json:"digest"`
	// Older has the digests that the cluster's images of the tag had at that time.
	Older []string `json:"older,omitempty"`
	// Spent reports that the project has run it, or that it has failed. It is never tried again.
	Spent bool `json:"spent,omitempty"`
	// Runs reports that the project runs it, or did so until the apps with this tag were removed.
	Runs bool `json:"runs,omitempty"`
}

// Pinned returns the reference with which the image was pulled.
func (i FoundImage) Pinned() string { return i.Reference + "@" + i.Digest }

// Clone returns a copy whose lists can be changed.
func (f *Following) Clone() *Following {
	c := *f
	c.Updates = slices.Clone(f.Updates)
	c.Found = slices.Clone(f.Found)
	return &c
}

// ReleasesOfTag returns the target releases of a project's apps whose images were pulled from a reference.
func ReleasesOfTag(v View, project, reference string) (all []*model.Release) {
	for a := range AppsIn(v, project) {
		if a.Desired == model.WantTerminated {
			continue
		}
		if r := Release(v, a.ID, a.TargetRelease); r != nil && r.OCI != nil && r.OCI.Reference == reference {
			all = append(all, r)
		}
	}
	return all
}

// AsTag returns an image that was pulled by its digest, as if it had been pulled by a reference under a name.
func AsTag(i model.Image, name, reference string) *model.Image {
	i.Name = name
	i.OCI = new(*i.OCI)
	i.OCI.Reference = reference
	return &i
}

// FollowedImage returns what an image of the cluster, which may be nil, means in a project. That is a newer one if the
// project has followed the tag since the cluster pulled it. CONFLICT: the cluster no longer has the newer one.
func FollowedImage(v View, project string, image *model.Image) (*model.Image, error) {
	follower := strings.ToLower(project)
	if c := CopyNamed(v, project); c != nil {
		follower = c.CopyOf
	}
	f := Followings.Get(v, follower)
	if f == nil || image == nil || image.OCI == nil {
		return image, nil
	}
	releases := ReleasesOfTag(v, project, image.OCI.Reference)
	for _, found := range slices.Backward(f.Found) {
		if found.Reference != image.OCI.Reference || !slices.Contains(found.Older, image.Digest) {
			continue
		}
		if k := slices.IndexFunc(releases, func(r *model.Release) bool { return r.ImageDigest == found.Digest }); k >= 0 {
			return AsTag(*releases[k].Image(), image.Name, found.Reference), nil
		}
		if len(releases) > 0 || !found.Runs {
			continue
		}
		if newer := state.PulledImage(v, found.Pinned(), ""); newer != nil {
			return AsTag(*newer, image.Name, found.Reference), nil
		}
		return nil, model.Errorf(model.Conflict, "the data of %s was last used by a newer version of %s than the "+
			"cluster has: run muster image pull %s", project, image.Name, found.Pinned())
	}
	return image, nil
}
