package machine

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// VolumeGrant is a named, writable volume that the user of a process may become the owner of.
type VolumeGrant struct {
	Bind   Bind     `json:"bind"`
	Image  Rootfs   `json:"image"`
	Mounts []string `json:"mounts"`          // all mount points of the machine
	Shared bool     `json:"shared"`          // another machine or process that runs can write to it
	Lower  string   `json:"lower,omitempty"` // the layers of Image
}

// GrantVolumes makes the user of a process the owner of its volumes. Where it does not, it writes the reason to the
// process's log: the process may only need to read, so it starts anyway.
func (r ServiceRecord) GrantVolumes(log io.Writer) {
	if len(r.Volumes) == 0 {
		return
	}
	var who account
	err := RunInside(r.Leader, func() (err error) {
		who, err = lookUp(r.Spec.User)
		return err
	})
	if err != nil || who.UID == 0 { // the start reports the error, and root can write anyway
		return
	}
	for _, g := range r.Volumes {
		if err := g.grant(who); err != nil {
			fmt.Fprintf(log, "muster: the volume %s was not given to the user %s: %v\n", g.Bind.Rel, who.name, err)
		}
	}
}

// grant changes the owner of the volume, of the files that it was seeded with, and of the directories that lead to
// other mounts. The volume's directory comes last, so the next start continues after a crash.
func (g VolumeGrant) grant(who account) error {
	volume, err := g.Bind.OpenRoot()
	if errors.Is(err, syscall.ENOTDIR) { // a subpath that is a file keeps its owner
		return nil
	} else if err != nil {
		return err
	}
	defer volume.Close()
	top, err := volume.Stat(".")
	if err != nil {
		return err
	}
	owner := StatOf(top).Uid
	if owner != 0 && owner != who.UID && g.Shared {
		return fmt.Errorf("it belongs to user %d, and another service or instance uses it", owner)
	}
	s := volumeScan{grant: g, volume: volume, uid: who.UID}
	image, done, err := ViewImage(string(g.Image), g.Lower)
	if err != nil {
		return err
	}
	defer done()
	if s.source, err = image.Dir(g.Bind.At); err != nil {
		return err
	}
	if s.source != nil {
		defer s.source.Close()
	}
	if owner == who.UID {
		return chownAll(volume, s.addedParents(), who)
	}
	if err := s.dir(".", 0); err != nil {
		return err
	}
	if err := chownAll(volume, append(s.seeded, s.made...), who); err != nil {
		return err
	}
	dir, err := OpenDir(volume, ".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Chmod(top.Mode()|0o700), dir.Chown(int(who.UID), int(who.GID)), dir.Close())
}

func chownAll(volume *os.Root, names []string, who account) error {
	for _, name := range names {
		if err := volume.Lchown(name, int(who.UID), int(who.GID)); err != nil {
			return err
		}
	}
	return nil
}

// volumeScan searches a volume for data of other users.
type volumeScan struct {
	grant  VolumeGrant
	volume *os.Root
	source *os.Root // the image's directory; nil: it has none
	uid    uint32
	seeded []string // unchanged copies from the image that belong to other users
	made   []string // directories of other users that were created for mounts
}

// addedParents returns the directories that were created for mounts after the user got the volume. It searches only
// root's directories above a mount, and leaves out those with data of another user.
func (s *volumeScan) addedParents() []string {
	var added []string
	for _, mount := range s.grant.Mounts {
		below, ok := strings.CutPrefix(mount, s.grant.Bind.At+"/")
		if !ok {
			continue
		}
		for name := path.Dir(below); name != "." && name != "/"; name = path.Dir(name) {
			s.made = nil
			if info, err := s.volume.Lstat(name); err == nil && StatOf(info).Uid == 0 && s.entry(name, 0) == nil {
				added = append(added, s.made...)
			}
		}
	}
	return added
}

// dir returns an error for the first entry below a directory that is data of another user.
func (s *volumeScan) dir(name string, depth int) error {
	if depth > WalkDepth {
		return fmt.Errorf("it has more than %d levels of directories", WalkDepth)
	}
	dir, err := OpenDir(s.volume, name)
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(WalkPart)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, entry := range names {
			if err := s.entry(path.Join(name, entry), depth); err != nil {
				return err
			}
		}
	}
}

func (s *volumeScan) entry(name string, depth int) error {
	info, err := s.volume.Lstat(name)
	if err != nil {
		return err
	}
	at := path.Join(s.grant.Bind.At, name)
	leadsToMount := slices.ContainsFunc(s.grant.Mounts, func(mount string) bool { return model.Within(mount, at) })
	isMountPoint := leadsToMount || IsPlaceholder(info)
	switch owner := StatOf(info).Uid; {
	case owner == s.uid:
	case at == driver.ArtifactsDir && owner == 0 && info.IsDir(): // artifacts stay root's
		return nil
	case s.isSeeded(name, info):
		s.seeded = append(s.seeded, name)
	case name == LostAndFound && info.IsDir():
	case isMountPoint && info.IsDir():
		s.made = append(s.made, name)
	case isMountPoint && info.Size() == 0: // the mount point of a file
	default:
		return fmt.Errorf("%.200q belongs to user %d; to write there, run the service as that user or use chown",
			at, owner)
	}
	if info.IsDir() {
		return s.dir(name, depth+1)
	}
	return nil
}

// isSeeded reports whether an entry is an unchanged copy from the image.
func (s *volumeScan) isSeeded(name string, info fs.FileInfo) bool {
	if s.source == nil {
		return false
	}
	original, err := s.source.Lstat(name)
	if err != nil || original.Mode().Type() != info.Mode().Type() {
		return false
	}
	if info.Mode().Type() == fs.ModeSymlink {
		before, _ := s.source.Readlink(name)
		now, err := s.volume.Readlink(name)
		return err == nil && now == before
	}
	// Some file systems store whole seconds only.
	sameTime := info.ModTime().Equal(original.ModTime()) ||
		info.ModTime().Nanosecond() == 0 && info.ModTime().Unix() == original.ModTime().Unix()
	return info.IsDir() || sameTime && info.Size() == original.Size()
}
