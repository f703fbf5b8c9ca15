package machine

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Bind is a directory or file of the host that is mounted into a machine.
type Bind struct {
	Root     string `json:"root"` // directory that the mount has to stay in, without symbolic links
	Rel      string `json:"rel"`  // path below Root
	At       string `json:"at"`   // mount point in the machine
	ReadOnly bool   `json:"readOnly"`
	// Private keeps later mounts of the host out. One over a volume would split the writes between two directories.
	Private bool `json:"private,omitempty"`
}

// Open returns a descriptor that can only be used for mounting.
func (b Bind) Open() (int, error) {
	const flags = unix.O_PATH | unix.O_CLOEXEC
	dir, err := unix.Openat2(unix.AT_FDCWD, b.Root, &unix.OpenHow{Flags: flags, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err != nil || b.Rel == "." {
		return dir, err
	}
	defer unix.Close(dir)
	return unix.Openat2(dir, b.Rel, &unix.OpenHow{
		Flags: flags, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS,
	})
}

// MountedFilesDir has the stored files in the state directory, and a machine's unpacked copies on its disk.
const MountedFilesDir = "mounted-files"

// FileBinds returns the mounts of a machine's mounted files. A writable copy counts towards the limit of the disk.
func (r Record) FileBinds() (binds []Bind) {
	for n, m := range r.Spec.Runtime.MountFiles {
		dir := r.Disk
		if m.Writable {
			dir = r.Layers()
		}
		dir = filepath.Join(dir, MountedFilesDir)
		binds = append(binds, Bind{Root: dir, Rel: strconv.Itoa(n), At: m.Path, ReadOnly: !m.Writable})
	}
	return binds
}

// AllBinds returns the mounts of volumes, files and secrets, in the order in which they are staged.
func (r Record) AllBinds() []Bind { return slices.Concat(r.Binds, r.FileBinds(), r.SecretBinds()) }

// An empty volume is seeded with the files that the image has at its path. The volume's directory cannot be replaced,
// because it may be a mount point or in use. So the copy is made inside it, and committed by a rename.
const (
	SeedPartial  = ".muster-seeding" // an incomplete copy: the next start deletes it
	SeedComplete = ".muster-seeded"  // a complete copy: the next start moves the rest of it into place
	LostAndFound = "lost+found"      // part of an empty file system
)

// OpenRoot opens the directory of a volume.
func (b Bind) OpenRoot() (*os.Root, error) {
	fd, err := b.Open()
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	return os.OpenRoot(DescriptorPath(fd) + "/")
}

// OpenDir opens a directory. It does not block if a machine has replaced the directory by a pipe.
func OpenDir(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY, 0)
}

// NamesIn returns at most limit names of a directory; all if limit is negative.
func NamesIn(root *os.Root, name string, limit int) ([]string, error) {
	dir, err := OpenDir(root, name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(limit)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return names, err
}

// CreateDirs creates the missing directories of a path below a bind, each with the owner of its parent. The last
// element may exist as a file. It follows no link, because machines can create links in volumes. The directories of a
// read-only bind are placeholders.
func (b Bind) CreateDirs(below string) error {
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

func (b Bind) createDir(name string) error {
	parent, err := b.Open()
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
	if err := unix.Fstat(parent, &owner); err != nil {
		return err
	}
	mode := uint32(0o755)
	if b.ReadOnly {
		mode = PlaceholderDir
	}
	if err := unix.Mkdirat(parent, name, mode); err != nil {
		return err
	}
	how.Flags = unix.O_DIRECTORY | unix.O_CLOEXEC
	dir, err := unix.Openat2(parent, name, &how)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	if err := unix.Fchown(dir, int(owner.Uid), int(owner.Gid)); err != nil {
		return err
	}
	return unix.Fchmod(dir, mode) // regardless of the umask
}
