package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/seedmark"
	"github.com/muster-cloud/muster/model"
)

// role says what a mount shows.
type role int

const (
	rootFiles   role = iota
	nspawnFiles      // a file system that systemd-nspawn mounts itself
	namedVolume
	hostPath
	mountedFile
	secret
	tmpfs
)

// Mount is a volume, bind mount, mounted file, secret or tmpfs of a machine.
type Mount struct {
	Path   string // in the machine, as requested
	Target string // where Path leads; empty: nowhere
	Source string // where this process finds its files; empty: it has none yet
	Volume string // the name of a named volume

	role    role
	bind    machine.Bind
	isDir   bool
	options []string // of a tmpfs

	isForImage bool           // see IsAddedForImage
	position   position       // of a volume that was added for the image
	seed       *seedmark.Seed // nil until seedOf has looked

	fixedTarget string // replaces Path in the search for Target; empty: none

	holder  *Mount // has the mount point
	beneath entryKind
	failure error // why Path leads nowhere
}

// listMounts returns the mounts of a machine in the order of their paths. sourceOf locates those of Record.AllBinds.
func listMounts(r machine.Record, sourceOf func(n int) string) (all []*Mount) {
	for n, bind := range r.AllBinds() {
		m := &Mount{Path: bind.At, Source: sourceOf(n), bind: bind}
		switch {
		case n >= len(r.Binds)+len(r.Spec.Runtime.MountFiles):
			m.role = secret
		case n >= len(r.Binds):
			m.role = mountedFile
		case n < len(r.Spec.Volumes) && r.Spec.Volumes[n].Name != "":
			m.role, m.Volume = namedVolume, r.Spec.Volumes[n].Name
		default:
			m.role = hostPath
		}
		m.isForImage = m.role == namedVolume && IsAddedForImage(r, n)
		m.position = position{side: noRival}
		info, err := os.Stat(m.Source)
		m.isDir = err == nil && info.IsDir()
		all = append(all, m)
	}
	for _, entry := range r.Spec.Runtime.Tmpfs {
		at, options, _ := model.ParseTmpfs(entry) // validated
		all = append(all, &Mount{Path: at, role: tmpfs, isDir: true, options: options})
	}
	slices.SortStableFunc(all, func(a, b *Mount) int { return comparePaths(a.Path, b.Path) })
	return all
}

// sourcesOnNode locates the binds of a machine outside of its supervisor.
func sourcesOnNode(r machine.Record) func(n int) string {
	binds := r.AllBinds()
	return func(n int) string { return filepath.Join(binds[n].Root, binds[n].Rel) }
}

// comparePaths sorts as systemd-nspawn does: a directory comes right before its content.
func comparePaths(a, b string) int {
	return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
}

// String names the mount in a message, without its path.
func (m *Mount) String() string {
	switch m.role {
	case rootFiles:
		return "the image"
	case namedVolume:
		return "the volume " + m.Volume
	case hostPath:
		return "the bind mount " + m.origin()
	case mountedFile:
		return "the mounted file"
	case secret:
		return "the secret"
	}
	return "the tmpfs"
}

// origin returns the path of a bind on the node.
func (m *Mount) origin() string { return filepath.Join(m.bind.Root, m.bind.Rel) }

// keepsWrites reports whether files that are written to the mount outlive the machine.
func (m *Mount) keepsWrites() bool {
	return !m.bind.ReadOnly && (m.role == namedVolume || m.role == hostPath)
}

// isOwnersData reports whether the mount is a volume or bind mount that the owner of the machine has named.
func (m *Mount) isOwnersData() bool {
	isOwnersVolume := m.role == namedVolume && !m.isForImage
	return isOwnersVolume || m.role == hostPath
}

// isRequested reports whether the mount comes from the machine's specification.
func (m *Mount) isRequested() bool { return m.role != rootFiles && m.role != nspawnFiles }

// isOutermost reports whether the mount lies in no other requested mount.
func (m *Mount) isOutermost() bool { return !m.holder.isRequested() }

// relative returns the name that a path of the machine has in the mount.
func (m *Mount) relative(path string) string {
	return strings.TrimPrefix(strings.TrimPrefix(path, m.Target), "/")
}

// printable shortens a path that links have chosen, for a message.
func printable(path string) string { return model.Printable(path, 200) }
