package nspawn

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// createDirs creates the missing directories of a path below a bind, each with the owner of its parent. The last
// element may exist as a file. It follows no link, because machines can create links in volumes.
func (b bind) createDirs(below string) error {
	for name := range strings.SplitSeq(below, "/") {
		err := b.createDir(name)
		b.Rel = path.Join(b.Rel, name)
		if errors.Is(err, unix.ELOOP) {
			return fmt.Errorf("%q is a symbolic link: name its target instead", name)
		} else if err != nil {
			return fmt.Errorf("create %q: %w", name, err)
		}
	}
	return nil
}

func (b bind) createDir(name string) error {
	parent, err := b.open()
	if err != nil {
		return err
	}
	defer unix.Close(parent)
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS}
	if existing, err := unix.Openat2(parent, name, &how); err == nil {
		return unix.Close(existing)
	} else if !errors.Is(err, unix.ENOENT) {
		return err
	}
	var owner unix.Stat_t
	if err := cmp.Or(unix.Fstat(parent, &owner), unix.Mkdirat(parent, name, 0o755)); err != nil {
		return err
	}
	how.Flags = unix.O_DIRECTORY | unix.O_CLOEXEC
	dir, err := unix.Openat2(parent, name, &how)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	return cmp.Or(unix.Fchown(dir, int(owner.Uid), int(owner.Gid)), unix.Fchmod(dir, 0o755)) // regardless of the umask
}

// outermostFirst returns the indexes of mounts, ordered so that a part of a volume comes before the subpaths in it.
func outermostFirst(mounts []model.VolumeMount) []int {
	indexes := make([]int, len(mounts))
	for n := range indexes {
		indexes[n] = n
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return len(mounts[a].Subpath) - len(mounts[b].Subpath) })
	return indexes
}

// subpathsIn returns the paths at which a mount shows the subpaths of other mounts.
func subpathsIn(outer model.VolumeMount, mounts []model.VolumeMount) (paths []string) {
	for _, m := range mounts {
		if m.Overlaps(outer) && len(m.Subpath) > len(outer.Subpath) {
			paths = append(paths, path.Join(outer.Path, m.Subpath[len(outer.Subpath):]))
		}
	}
	return paths
}
