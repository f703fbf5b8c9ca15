package mounts

import (
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// hasOwnFiles reports whether a mount has a file at or below a path of the machine that the image lacks, or has with
// another content. What cannot be read counts as such a file.
func (p *Plan) hasOwnFiles(m *Mount, at string) bool {
	entry, info, err := locate(m, at)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer entry.Close()
	isMountPoint := slices.ContainsFunc(p.tree.mounts, func(other *Mount) bool { return other.Target == at })
	switch {
	case info.IsDir():
		return len(at) > model.MaxPathBytes || p.hasOwnFilesIn(m, at, entry)
	case info.Mode().Type()&^fs.ModeSymlink != 0: // sockets and pipes hold no data
		return false
	case (isMountPoint || machine.IsPlaceholder(info)) && info.Size() == 0:
		return false
	}
	original, originalInfo, err := locate(p.tree.root, at)
	if err != nil {
		return true
	}
	defer original.Close()
	if info.Mode().Type() != originalInfo.Mode().Type() || info.Size() != originalInfo.Size() {
		return true
	}
	ours, err := digestOf(entry)
	theirs, originalErr := digestOf(original)
	return err != nil || originalErr != nil || ours != theirs
}

func (p *Plan) hasOwnFilesIn(m *Mount, at string, located *os.File) bool {
	dir, err := os.Open(machine.DescriptorPath(int(located.Fd())))
	if err != nil {
		return true
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(machine.WalkPart)
		if err != nil {
			return !errors.Is(err, io.EOF)
		}
		if slices.ContainsFunc(names, func(name string) bool { return p.hasOwnFiles(m, path.Join(at, name)) }) {
			return true
		}
	}
}

// locate returns a descriptor of an entry of a mount without opening the file, which may be a device or a pipe.
func locate(m *Mount, at string) (*os.File, fs.FileInfo, error) {
	fd, err := openEntry(m.Source, m.relative(at))
	if err != nil {
		return nil, nil, err
	}
	entry := os.NewFile(uintptr(fd), at)
	info, err := entry.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, entry.Close())
	}
	return entry, info, nil
}

// digestOf returns the text of a link, or the hash of a regular file.
func digestOf(located *os.File) (string, error) {
	kind, text, err := inspect(int(located.Fd()))
	if err != nil || kind == link {
		return text, err
	}
	content, err := os.Open(machine.DescriptorPath(int(located.Fd())))
	if err != nil {
		return "", err
	}
	defer content.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, content)
	return string(hash.Sum(nil)), err
}
