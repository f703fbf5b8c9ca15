package upload

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// NoTime is the modification time of all packed files, in Unix seconds. Nodes replace it with the time of unpacking:
// with a constant time, web servers would answer "not modified" for changed files.
const NoTime = 315_619_207

// MaxEntries is the number of files, directories and links that a node unpacks.
const MaxEntries = 100_000

// block is the unit of tar files, in bytes.
const block = 512

// Directory is the listing of a directory that can be packed.
type Directory struct {
	Size      int64    // of the tar file, in bytes
	Sensitive []string // paths whose names suggest secrets, outside of installed packages
	Skipped   []string // paths of devices, pipes and sockets

	root    string
	entries []*tar.Header
	linked  map[[2]uint64]string // first path of each file with hard links, by device and inode
}

// Scan lists a directory, without the data of version control. It reads only files with suspicious names. It refuses a
// directory that is empty, has more than MaxEntries, or has a link to the outside.
func Scan(dir string) (*Directory, error) {
	root, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	d := &Directory{Size: 2 * block, root: root, linked: map[[2]uint64]string{}}
	err = filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == root {
			return err
		}
		if slices.Contains([]string{".git", ".hg", ".svn"}, entry.Name()) {
			return skip(entry)
		}
		name, err := filepath.Rel(root, file)
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		return d.add(name, info)
	})
	if err != nil {
		return nil, err
	}
	if len(d.entries) == 0 {
		return nil, errors.New("the directory is empty; give the directory with the service's files")
	}
	return d, nil
}

// skip returns what makes filepath.WalkDir leave out an entry. For a file, SkipDir would skip its siblings too.
func skip(entry fs.DirEntry) error {
	if entry.IsDir() {
		return fs.SkipDir
	}
	return nil
}

func (d *Directory) add(name string, info fs.FileInfo) (err error) {
	h := &tar.Header{Name: name, Mode: 0o755, ModTime: time.Unix(NoTime, 0)}
	switch info.Mode().Type() {
	case 0:
		d.describeFile(h, info)
	case fs.ModeDir:
		h.Typeflag, h.Name = tar.TypeDir, name+"/"
	case fs.ModeSymlink:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = os.Readlink(filepath.Join(d.root, name)); err != nil {
			return err
		}
		if path.IsAbs(h.Linkname) || !filepath.IsLocal(path.Join(path.Dir(name), h.Linkname)) {
			return fmt.Errorf("%q is a link to %q; use a relative link within the directory, or a copy of the file",
				name, h.Linkname)
		}
	default:
		d.Skipped = append(d.Skipped, name)
		return nil
	}
	if len(d.entries) == MaxEntries {
		return fmt.Errorf("it has more than %d files; leave some out, or put them into an image", MaxEntries)
	}
	if sensitive(info.Name()) && !isInPackage(name) && !isHarmless(filepath.Join(d.root, name)) {
		d.Sensitive = append(d.Sensitive, name)
	}
	size, err := entrySize(h)
	d.entries = append(d.entries, h)
	d.Size += size
	return err
}

// entrySize returns the bytes that an entry takes in a tar file.
func entrySize(h *tar.Header) (int64, error) {
	var encoded strings.Builder // long names need additional blocks
	err := tar.NewWriter(&encoded).WriteHeader(h)
	return int64(encoded.Len()) + (h.Size+block-1)/block*block, err
}

func (d *Directory) describeFile(h *tar.Header, info fs.FileInfo) {
	if info.Mode()&0o111 == 0 {
		h.Mode = 0o644
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); ok && stat.Nlink > 1 {
		inode := [2]uint64{uint64(stat.Dev), stat.Ino}
		if first, ok := d.linked[inode]; ok {
			h.Typeflag, h.Linkname = tar.TypeLink, first
			return
		}
		d.linked[inode] = h.Name
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
}

// Pack writes the tar file, which has Size bytes. It fails if the size of a file has changed since Scan.
func (d *Directory) Pack(to io.Writer) error {
	w := tar.NewWriter(to)
	for _, h := range d.entries {
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		if err := copyFile(w, filepath.Join(d.root, h.Name), h.Size); err != nil {
			return err
		}
	}
	return w.Close()
}

func copyFile(to *tar.Writer, file string, size int64) error {
	// The file may have been replaced since Scan: don't follow a link, and don't block on a pipe.
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	n, err := io.Copy(to, f)
	if errors.Is(err, tar.ErrWriteTooLong) || err == nil && n != size {
		return fmt.Errorf("%q changed during the upload; stop the program that writes it, and try again", file)
	}
	return err
}
