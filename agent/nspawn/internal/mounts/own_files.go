package mounts

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/seedmark"
	"github.com/muster-cloud/muster/model"
)

// hasOwnFiles reports whether a mount has a file at or below a path of the machine that is no unchanged copy from the
// present image, or from the image that has seeded the volume. What cannot be read counts as such a file.
func (p *Plan) hasOwnFiles(m *Mount, at string) bool {
	return p.hasFile(m, at, func(at string, entry *os.File, info fs.FileInfo) bool {
		return !p.isCopyFromImage(m, at, entry, info)
	})
}

// hasFilesToReport is hasOwnFiles for a problem, which must not be raised for the files of an earlier image.
//
// The seed mark has checksums only of whole trees, so it proves nothing about uploads/README once the app has written
// beside that file. The times of the file then decide. Times can mislead, so they never choose the volume of an app.
func (p *Plan) hasFilesToReport(m *Mount, at string) bool {
	return p.hasFile(m, at, func(at string, entry *os.File, info fs.FileInfo) bool {
		return !p.isCopyFromImage(m, at, entry, info) && !p.predatesApp(m, at, info)
	})
}

// predatesApp reports whether a file seems to have been in a volume since its seeding. Unpacking an archive also makes
// files with an old time of modification, so the inode has to be that old too. A move or chown renews the inode's time,
// and then the image has to have an entry of that name.
func (p *Plan) predatesApp(m *Mount, at string, info fs.FileInfo) bool {
	seededAt := p.seedOf(m).At
	if info.ModTime().After(seededAt) {
		return false
	}
	if changedAt := time.Unix(machine.StatOf(info).Ctim.Unix()); !changedAt.After(seededAt) {
		return true
	}
	original, _, err := locate(p.tree.root, at)
	return err == nil && original.Close() == nil
}

func (p *Plan) seedOf(m *Mount) seedmark.Seed {
	if m.role != namedVolume {
		return seedmark.Seed{}
	}
	if m.seed == nil {
		m.seed = new(seedmark.Inspect(context.Background(), seedmark.FileOf(p.state, m.Volume), m.Source))
	}
	return *m.seed
}

// fileTest examines a regular file or a link at a path of the machine. entry is from locate.
type fileTest func(at string, entry *os.File, info fs.FileInfo) bool

// hasFile reports whether a mount has a file at or below a path of the machine that passes a test, or cannot be read.
func (p *Plan) hasFile(m *Mount, at string, passes fileTest) bool {
	entry, info, err := locate(m, at)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer entry.Close()
	isMountPoint := slices.ContainsFunc(p.tree.mounts, func(other *Mount) bool { return other.Target == at })
	switch {
	case info.IsDir():
		return len(at) > model.MaxPathBytes || p.hasFileIn(m, at, entry, passes)
	case info.Mode().Type()&^fs.ModeSymlink != 0: // sockets and pipes hold no data
		return false
	case (isMountPoint || machine.IsPlaceholder(info)) && info.Size() == 0:
		return false
	}
	return passes(at, entry, info)
}

func (p *Plan) isCopyFromImage(m *Mount, at string, entry *os.File, info fs.FileInfo) bool {
	if top, _, _ := strings.Cut(m.relative(at), "/"); p.seedOf(m).Unchanged[top] {
		return true
	}
	original, originalInfo, err := locate(p.tree.root, at)
	if err != nil {
		return false
	}
	defer original.Close()
	if info.Mode().Type() != originalInfo.Mode().Type() || info.Size() != originalInfo.Size() {
		return false
	}
	ours, err := digestOf(entry)
	theirs, originalErr := digestOf(original)
	return err == nil && originalErr == nil && ours == theirs
}

func (p *Plan) hasFileIn(m *Mount, at string, located *os.File, passes fileTest) bool {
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
		if slices.ContainsFunc(names, func(name string) bool { return p.hasFile(m, path.Join(at, name), passes) }) {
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
