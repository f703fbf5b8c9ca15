package catalog

import (
	"slices"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// serverDisk is a base.Files that can look at the server's disk.
type serverDisk interface {
	LacksImage(digest string) bool
	LacksUpload(checksum string) bool
}

// LacksFiles reports whether the server lists an image without having its files, as after the restore of a backup.
func (r *Area) LacksFiles(digest string) bool {
	files, ok := r.Files.(serverDisk)
	return ok && digest != "" && files.LacksImage(digest)
}

// AbsentFiles describes the images, uploads and mounted files that the server's disk lacks now. Those that only a
// rollback needs are in earlier.
func AbsentFiles(v View, files base.Files) (needed, earlier []string) {
	disk, ok := files.(serverDisk)
	if !ok {
		return nil, nil
	}
	digests, checksums := filesInUse(v)
	digests = slices.DeleteFunc(digests, func(digest string) bool { return !disk.LacksImage(digest) })
	checksums = slices.DeleteFunc(checksums, func(checksum string) bool { return !disk.LacksUpload(checksum) })
	named := map[string]bool{}
	for i := range v.Images() {
		if slices.Contains(digests, i.Digest) {
			named[i.Digest] = true
			needed = append(needed, "the image "+i.Name)
		}
	}
	for _, id := range slices.Concat(digests, checksums) {
		text, _ := describeFile(v, id)
		switch {
		case named[id] || text == "":
		case hasPresentUser(v, id):
			needed = append(needed, text)
		default:
			earlier = append(earlier, text)
		}
	}
	return base.Sorted(needed), base.Sorted(earlier)
}

// hasPresentUser reports whether more than an earlier release needs an image, an upload or a mounted file.
func hasPresentUser(v View, id string) bool {
	kinds := []state.ResourceKind{state.ImageDigest, state.Upload, state.MountedFile}
	return slices.ContainsFunc(kinds, func(kind state.ResourceKind) bool { return state.HasUser(v, kind, id, isActive) })
}
