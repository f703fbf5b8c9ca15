package archive

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/imageattr"
	"github.com/muster-cloud/muster/internal/volume/filemeta"
)

// Pack writes the tree below a directory as a tar file, sorted, so that the same tree gives the same file. It leaves
// out devices, pipes, sockets and the content of mount points, and returns how many of these there were.
func Pack(ctx context.Context, to io.Writer, dir string) (left int, err error) {
	info, err := os.Stat(dir)
	if err != nil {
		return 0, err
	}
	if !info.IsDir() {
		return 0, fmt.Errorf("%s is not a directory", dir)
	}
	device := uint64(filemeta.Stat(info).Dev)
	p := &packing{dir: dir, to: tar.NewWriter(to), device: device, links: map[filemeta.Inode]string{}}
	err = filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil || file == dir {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		return p.add(file, info)
	})
	if err != nil {
		return 0, fmt.Errorf("pack %s: %w", dir, err)
	}
	return p.left, p.to.Close()
}

type packing struct {
	dir    string
	to     *tar.Writer
	device uint64
	links  map[filemeta.Inode]string // first name of each file that has several hard links
	left   int
}

func (p *packing) add(file string, info fs.FileInfo) error {
	name, err := filepath.Rel(p.dir, file)
	if err != nil {
		return err
	}
	stat := filemeta.Stat(info)
	h := &tar.Header{
		Name: name, Mode: int64(stat.Mode & 0o7777), Uid: int(stat.Uid), Gid: int(stat.Gid),
		ModTime: moment(info.ModTime()), Format: tar.FormatPAX,
	}
	switch info.Mode().Type() {
	case 0:
		return p.addFile(file, h, info)
	case fs.ModeDir:
		h.Typeflag, h.Name = tar.TypeDir, name+"/"
		if uint64(stat.Dev) == p.device {
			return p.addDir(file, h)
		}
		if err := p.to.WriteHeader(h); err != nil {
			return err
		}
		p.left++
		return fs.SkipDir // something is mounted there
	case fs.ModeSymlink:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = os.Readlink(file); err != nil {
			return err
		}
		return p.to.WriteHeader(h)
	}
	p.left++
	return nil
}

func (p *packing) addDir(dir string, h *tar.Header) error {
	acls, err := imageattr.ReadDir(dir)
	if err != nil {
		return err
	}
	h.PAXRecords = recordsOf(acls)
	return p.to.WriteHeader(h)
}

func (p *packing) addFile(file string, h *tar.Header, info fs.FileInfo) (err error) {
	h.Typeflag = tar.TypeReg
	if at := filemeta.InodeOf(info); filemeta.Stat(info).Nlink > 1 {
		if first, ok := p.links[at]; ok {
			h.Typeflag, h.Linkname = tar.TypeLink, first
			return p.to.WriteHeader(h)
		}
		p.links[at] = h.Name
	}
	// The file may have been replaced since: don't follow a symbolic link, and don't block on a pipe.
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	h.Size = info.Size()
	attributes, err := imageattr.Read(f, false)
	if err != nil {
		return err
	}
	h.PAXRecords = recordsOf(attributes)
	if err := p.to.WriteHeader(h); err != nil {
		return err
	}
	n, err := io.Copy(p.to, io.LimitReader(f, h.Size))
	if err == nil && n < h.Size {
		err = fmt.Errorf("%s shrank while it was read: stop the process that writes to it", file)
	}
	return err
}
