package catalog

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// FilesInUse returns the digests of the images and the checksums of the uploads that the servers must keep. The
// checksums include the ids of mounted files.
func (r *Area) FilesInUse() (digests, checksums []string) {
	v := r.View()
	uploads := describeMountedFiles(v, allReleases(v))
	maps.Insert(uploads, uploadUsers(v))
	return slices.Sorted(maps.Keys(DigestsInUse(v))), slices.Sorted(maps.Keys(uploads))
}

// uploadUsers yields the checksum of each upload in use, with the name of a user: services first, then apps.
func uploadUsers(v View) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for s := range v.Services() {
			if checksum := model.UploadChecksum(s.DeployURL); checksum != "" && !s.Gone() && !yield(checksum, s.Name) {
				return
			}
		}
		for r := range core.PinnedReleases(v) {
			if checksum := model.UploadChecksum(r.Spec.DeployURL); checksum != "" && !yield(checksum, releaseName(r)) {
				return
			}
		}
	}
}

func releaseName(r *model.Release) string {
	return fmt.Sprintf("release %d of %s", r.Number, r.Spec.Name)
}

// fileDescriptions describes the images and uploads in use, by digest or checksum.
func fileDescriptions(v View) map[string]string {
	texts := describeMountedFiles(v, core.PinnedReleases(v))
	for checksum, user := range uploadUsers(v) {
		texts[checksum] = "the upload of " + user
	}
	for i := range v.Instances() {
		if i.Status != model.Terminated {
			texts[i.ImageDigest] = "the image of " + string(i.ID)
		}
	}
	for r := range core.PinnedReleases(v) {
		texts[r.ImageDigest] = "the image of " + releaseName(r)
	}
	for i := range v.Images() {
		texts[i.Digest] = "the image " + i.Name
	}
	return texts
}

// FilesCondition returns FILES_DAMAGED, or nil. It names only what the view may see.
func (r *Area) FilesCondition(v View) *model.Condition {
	if r.Files == nil {
		return nil
	}
	ids, since := r.Files.Lost()
	if len(ids) == 0 {
		return nil
	}
	var lost []string
	texts := fileDescriptions(v)
	for _, id := range ids {
		if texts[id] != "" {
			lost = append(lost, texts[id])
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	return &model.Condition{
		Name:   model.FilesDamaged,
		Status: model.Holds,
		Since:  state.Stamp(since),
		Reason: "no server that answers has an intact copy of " + core.JoinFirst(lost, ", "),
	}
}
