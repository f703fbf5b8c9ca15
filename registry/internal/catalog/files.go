package catalog

import (
	"fmt"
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
	for checksum := range state.InUse(v, state.Upload, pins) {
		checksums = append(checksums, checksum)
	}
	for id := range state.InUse(v, state.MountedFile, state.AnyUser) {
		if state.HasUser(v, state.MountedFile, id, needsFile(id)) {
			checksums = append(checksums, id)
		}
	}
	return slices.Sorted(maps.Keys(DigestsInUse(v))), core.Sorted(checksums)
}

func pins(u state.User) bool { return u.Pins }

// describeFile describes an image, upload or mounted file by its digest, checksum or id. It returns "" unless something
// pins it.
func describeFile(v View, id string) string {
	for i := range v.Images() {
		if i.Digest == id {
			return "the image " + i.Name
		}
	}
	if u, found := state.FindUser(v, state.ImageDigest, id, pins); found {
		return "the image of " + describeUser(u)
	}
	if u, found := state.FindUser(v, state.Upload, id, pins); found {
		return "the upload of " + describeUser(u)
	}
	for u := range state.Where(state.UsersOf(v, state.MountedFile, id), pins) {
		for _, m := range storedFiles(u) {
			if m.ID == id {
				return "the mounted file " + m.Path + " of " + describeUser(u)
			}
		}
	}
	return ""
}

func describeUser(u state.User) string {
	switch {
	case u.Release != nil:
		return fmt.Sprintf("release %d of %s", u.Release.Number, u.Release.Spec.Name)
	case u.Service != nil:
		return u.Service.Name
	}
	return u.Name()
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
	for _, id := range ids {
		if text := describeFile(v, id); text != "" {
			lost = append(lost, text)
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
