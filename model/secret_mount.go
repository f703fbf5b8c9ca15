package model

import (
	"cmp"
	"fmt"
)

// MaxSecretBytes is the maximum size of the value of a Secret or a SecretMount.
const MaxSecretBytes = 1 << 20

// SecretMount is a read-only file of an instance whose content is only in the memory of its node.
type SecretMount struct {
	Path string `json:"path"` // in the instance
	// Source is a local path, which the command line replaces by Value. It is not part of the API.
	Source string `json:"source,omitempty"`
	// Value is the content in an input, and may be empty. The server replaces it by ID.
	Value []byte `json:"value,omitempty"`
	// ID is the random id of the value. An input may only have one from a release of the same app.
	ID   string `json:"id,omitempty"`
	UID  *int   `json:"uid,omitempty"`  // default 0
	GID  *int   `json:"gid,omitempty"`  // default 0
	Mode string `json:"mode,omitempty"` // in octal; default 0444
}

// File returns the mount without its value.
func (m SecretMount) File() FileMount {
	return FileMount{Path: m.Path, Source: m.Source, ID: m.ID, UID: m.UID, GID: m.GID, Mode: m.Mode}
}

// String returns the mount in the syntax of --secret-file, without its value.
func (m SecretMount) String() string { return m.File().String() }

// SecretField returns the field of an element of Runtime.Secrets, for errors.
func SecretField(index int) string { return fmt.Sprintf("runtime.secrets[%d]", index) }

// FilesAndSecrets returns MountFiles, followed by SecretMounts without their values.
func (r Runtime) FilesAndSecrets() (all []FileMount) {
	all = append(all, r.MountFiles...)
	for _, m := range r.SecretMounts() {
		all = append(all, m.File())
	}
	return all
}

// checkSecrets refuses invalid Secrets, and those whose path is taken.
func (r Runtime) checkSecrets(taken map[string]bool) error {
	if n := len(r.Secrets); n > MaxFileMounts {
		return InvalidField("runtime.secrets", "there are %d, at most %d are allowed", n, MaxFileMounts)
	}
	for i, m := range r.Secrets {
		at := SecretField(i)
		switch err := cmp.Or(checkMountPoint(at+".path", m.Path), m.File().checkAttributes(at)); {
		case err != nil:
			return err
		case taken[m.Path]:
			return invalidValue(at+".path", "two mounts have the path %s; use different paths", m.Path)
		case len(m.Value) > MaxSecretBytes:
			return InvalidField(at+".value", "it has more than %d MiB; mount it as a file", MaxSecretBytes>>20)
		case m.ID != "" && (len(m.Value) > 0 || m.Source != ""):
			return InvalidField(at+".id", "it cannot be combined with a value; set only one")
		}
		taken[m.Path] = true
	}
	return nil
}
