package archive

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/imageattr"
	"github.com/muster-cloud/muster/internal/volume/filemeta"
)

// Unpack extracts an archive into a directory, which has to exist, be empty, and have no other writers. Owners are set
// only as root. The digest is that of the archive as it is; it equals the digest of the tree if the archive is in its
// canonical form. A *Refused error means that the archive is invalid or too large. After an error, files that were
// already extracted remain.
func Unpack(ctx context.Context, dir string, from io.Reader, limits Limits) (Summary, error) {
	return unpack(ctx, dir, from, limits, nil)
}

func unpack(ctx context.Context, dir string, from io.Reader, limits Limits, layer *whiteouts) (Summary, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return Summary{}, err
	}
	defer root.Close()
	digest := sha256.New()
	r, err := open(from, limits, digest)
	if err != nil {
		return Summary{}, err
	}
	defer r.close()
	r.layer = layer
	u := unpacking{reader: r, root: root, owners: os.Geteuid() == 0}
	for {
		entry, err := r.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = u.make(entry)
		}
		if err != nil {
			return Summary{}, err
		}
	}
	if err := u.markDeleted(); err != nil {
		return Summary{}, err
	}
	if err := u.finish(); err != nil {
		return Summary{}, err
	}
	r.sum.Digest = digestOf(digest)
	return r.sum, nil
}

// unpacking extracts a tree. os.Root is a second protection against paths that lead out of the directory.
type unpacking struct {
	*reader
	root   *os.Root
	owners bool
	dirs   []*tar.Header // get their mode and time at the end, because creating files in them changes the time
}

func (u *unpacking) make(e *tar.Header) error {
	name := strings.TrimSuffix(e.Name, "/")
	if parent := path.Dir(name); parent != "." {
		if err := u.root.MkdirAll(parent, 0o755); err != nil {
			return err
		}
	}
	if u.layer != nil && u.layer.replaces {
		if err := u.root.Remove(name); err != nil {
			return err
		}
	}
	switch e.Typeflag {
	case tar.TypeDir:
		u.dirs = append(u.dirs, e)
		if err := u.root.Mkdir(name, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		return u.own(name, e)
	case tar.TypeSymlink:
		if err := u.root.Symlink(e.Linkname, name); err != nil {
			return err
		}
		return errors.Join(u.own(name, e), filemeta.SetTime(u.root, name, e.ModTime))
	case tar.TypeFifo:
		return u.makePipe(name, e)
	case tar.TypeLink:
		return u.root.Link(e.Linkname, name)
	}
	return u.file(name, e)
}

func (u *unpacking) own(name string, e *tar.Header) error {
	if !u.owners {
		return nil
	}
	return u.root.Lchown(name, e.Uid, e.Gid)
}

func (u *unpacking) file(name string, e *tar.Header) (err error) {
	f, err := u.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if u.layer != nil {
		err = u.copySparse(f, e)
	} else {
		err = u.copyContent(f, e)
	}
	if err != nil {
		return err
	}
	if u.owners { // before the mode, because chown clears the set-user-id bit
		if err := f.Chown(e.Uid, e.Gid); err != nil {
			return err
		}
	}
	acls := imageattr.Set{}
	for attribute, value := range attributesOf(e) {
		if imageattr.IsACL(attribute) {
			acls[attribute] = value
		} else if err := unix.Fsetxattr(int(f.Fd()), attribute, []byte(value), 0); err != nil && u.owners {
			return fmt.Errorf("set %s of %s: %w", attribute, name, err)
		}
	}
	if err := acls.Apply(f, mode(e.Mode)); err != nil {
		return fmt.Errorf("set the mode of %s: %w", name, err)
	}
	return filemeta.SetTime(u.root, name, e.ModTime)
}

// finish sets the modes and times of directories, the innermost first.
func (u *unpacking) finish() error {
	if err := u.markImplied(); err != nil {
		return err
	}
	done := map[string]bool{} // a layer may list a directory twice, and the last entry counts
	for _, e := range slices.Backward(u.dirs) {
		name := strings.TrimSuffix(e.Name, "/")
		if done[name] {
			continue
		}
		done[name] = true
		if err := chmodDir(u.root, name, e); err != nil {
			return err
		}
		if err := filemeta.SetTime(u.root, name, e.ModTime); err != nil {
			return err
		}
	}
	return nil
}

// chmodDir changes the mode and the ACLs of a directory. Root.Chmod would need Linux 6.6.
func chmodDir(root *os.Root, name string, e *tar.Header) error {
	f, err := root.OpenFile(name, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return errors.Join(attributesOf(e).Apply(f, mode(e.Mode)), f.Close())
}

// mode converts the mode of a tar header to that of Go.
func mode(bits int64) fs.FileMode {
	m := fs.FileMode(bits & 0o777)
	for bit, flag := range map[int64]fs.FileMode{0o4000: fs.ModeSetuid, 0o2000: fs.ModeSetgid, 0o1000: fs.ModeSticky} {
		if bits&bit != 0 {
			m |= flag
		}
	}
	return m
}
