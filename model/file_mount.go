package model

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The limits of mounted files.
const (
	MaxFileMounts       = 128       // of a service or an app
	MaxFileMountBytes   = 100 << 20 // of the tar file of one mount
	MaxFileMountEntries = 20_000    // files, directories and links of one mount
)

// FileMount is a file or a directory that the server stores for a service or a release, and its place in the instance.
// Exactly one of Source, SHA256 and ID names the content.
type FileMount struct {
	Path string `json:"path"` // in the instance
	// Source is a local path, which the command line replaces by SHA256. It is not part of the API.
	Source string `json:"source,omitempty"`
	// SHA256 is the checksum of the uploaded tar file. It gives access to the content, so the server replaces it by ID.
	SHA256 string `json:"sha256,omitempty"`
	// ID identifies the content without revealing it. An input may only have one from a release of the same app.
	ID string `json:"id,omitempty"`
	// Writable lets an instance change its copy, which lasts until the instance stops.
	Writable bool   `json:"writable,omitempty"`
	UID      *int   `json:"uid,omitempty"`  // replaces the owner of all entries
	GID      *int   `json:"gid,omitempty"`  // replaces their group
	Mode     string `json:"mode,omitempty"` // replaces the permissions of regular files, in octal
}

// String returns the mount in the syntax of --mount-file. The beginning of an ID stands for the source.
func (m FileMount) String() string {
	var options []string
	if m.Writable {
		options = append(options, "rw")
	}
	if m.UID != nil {
		options = append(options, fmt.Sprint("uid=", *m.UID))
	}
	if m.GID != nil {
		options = append(options, fmt.Sprint("gid=", *m.GID))
	}
	if m.Mode != "" {
		options = append(options, "mode="+m.Mode)
	}
	return withOptions(fmt.Sprintf("%s%.12s:%s", m.Source, m.ID, m.Path), options)
}

func withOptions(mount string, options []string) string {
	if len(options) == 0 {
		return mount
	}
	return mount + ":" + strings.Join(options, ",")
}

// Permissions returns Mode as a number, and whether it is set and valid.
func (m FileMount) Permissions() (uint32, bool) {
	bits, err := strconv.ParseUint(strings.TrimPrefix(m.Mode, "0o"), 8, 9)
	return uint32(bits), err == nil
}

// MountedFileIDs returns the ids of StoredMounts, sorted and without repetitions.
func (r Runtime) MountedFileIDs() (ids []string) {
	for _, m := range r.StoredMounts() {
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// FileMountPoints returns a mount without a source for the path of each of FilesAndSecrets.
func (r Runtime) FileMountPoints() (mounts []VolumeMount) {
	for _, m := range r.FilesAndSecrets() {
		mounts = append(mounts, VolumeMount{Path: m.Path, ReadOnly: !m.Writable})
	}
	return mounts
}

// FileMountField returns the field of an element of Runtime.MountFiles, for errors.
func FileMountField(index int) string { return fmt.Sprintf("runtime.mountFiles[%d]", index) }

// checkMountFiles refuses invalid MountFiles, Secrets and VolumeFills, and those whose path has another mount.
func (r Runtime) checkMountFiles(volumes []VolumeMount) error {
	if n := len(r.MountFiles); n > MaxFileMounts {
		return InvalidField("runtime.mountFiles", "there are %d, at most %d are allowed; mount their directory instead",
			n, MaxFileMounts)
	}
	taken := map[string]bool{}
	for _, v := range volumes {
		taken[v.Path] = true
	}
	for _, entry := range r.Tmpfs {
		at, _, _ := ParseTmpfs(entry) // validated separately
		taken[at] = true
	}
	for i, m := range r.MountFiles {
		at := FileMountField(i)
		if err := first(checkMountPoint(at+".path", m.Path), m.checkContent(at), m.checkAttributes(at)); err != nil {
			return err
		}
		if taken[m.Path] {
			return invalidValue(at+".path", "two mounts have the path %s; use different paths", m.Path)
		}
		taken[m.Path] = true
	}
	return first(r.checkSecrets(taken), r.checkNamedSecrets(taken), r.checkVolumeFills())
}

func (m FileMount) checkContent(at string) error {
	given := slices.DeleteFunc([]string{m.Source, m.SHA256, m.ID}, func(text string) bool { return text == "" })
	switch {
	case len(given) != 1:
		return InvalidField(at, "it has to name its content once: by source in a file, by sha256 or id in the API")
	case m.Source == "" && CheckDigest(at, "sha256:"+given[0]) != nil:
		return InvalidField(at, "its sha256 or id is not 64 hexadecimal digits in lower case")
	}
	return nil
}

func (m FileMount) checkAttributes(at string) error {
	for field, id := range map[string]*int{".uid": m.UID, ".gid": m.GID} {
		if id != nil && (*id < 0 || *id > math.MaxInt32) {
			return InvalidField(at+field, "%d is not between 0 and %d", *id, math.MaxInt32)
		}
	}
	if _, ok := m.Permissions(); m.Mode != "" && (!ok || len(m.Mode) > len("0o0777")) {
		return InvalidField(at+".mode", "%.20q is not an octal mode up to 0777, such as 0440", m.Mode)
	}
	return nil
}
