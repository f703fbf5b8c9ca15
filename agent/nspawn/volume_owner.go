package nspawn

import (
	"context"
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

// volumeGrant is a named, writable volume that the user of a process may become the owner of.
type volumeGrant struct {
	Bind   bind     `json:"bind"`
	Image  rootfs   `json:"image"`
	Mounts []string `json:"mounts"`          // all mount points of the machine
	Shared bool     `json:"shared"`          // another machine or process that runs can write to it
	Lower  string   `json:"lower,omitempty"` // the layers of Image
}

// volumeGrants returns the grants for a process that starts in a machine.
func (d *Driver) volumeGrants(r record, ref driver.ProcessRef) ([]volumeGrant, error) {
	writable := func(v model.VolumeMount) bool { return v.Name != "" && !v.ReadOnly && v.Tmpfs == "" }
	if !slices.ContainsFunc(r.Spec.Volumes, writable) || len(r.Binds) != len(r.Spec.Volumes) {
		return nil, nil
	}
	machines, _, err := d.statuses()
	if err != nil {
		return nil, err
	}
	processes, err := d.serviceNames(ref.Machine + ".")
	if err != nil {
		return nil, err
	}
	hasNeighbour := slices.ContainsFunc(processes, func(name string) bool {
		return refOf(name) != ref && !d.serviceAt(refOf(name)).has("exit.json")
	})
	var mounts []string
	for _, b := range r.allBinds() {
		mounts = append(mounts, b.At)
	}
	var grants []volumeGrant
	// Subpaths come first: until then, their files would be data of another user in the rest of the volume.
	for _, n := range slices.Backward(outermostFirst(r.Spec.Volumes)) {
		v := r.Spec.Volumes[n]
		if !writable(v) {
			continue
		}
		same := func(other model.VolumeMount) bool { return writable(other) && other.Overlaps(v) }
		shared := hasNeighbour || slices.ContainsFunc(machines, func(m driver.Status) bool {
			return m.Spec.Machine != ref.Machine && m.State != driver.Exited &&
				slices.ContainsFunc(m.Spec.Volumes, same)
		})
		points := slices.Concat(mounts, subpathsIn(v, r.Spec.Volumes))
		grants = append(grants, volumeGrant{r.Binds[n], rootfs(r.Root), points, shared, r.Lower})
	}
	return grants, nil
}

// GrantVolumes implements driver.VolumeGrants.
func (d *Driver) GrantVolumes(ctx context.Context, ref driver.ProcessRef, user string, notes io.Writer) error {
	r, _, err := d.planService(ctx, driver.ProcessSpec{ProcessRef: ref, User: user})
	if err == nil {
		r.grantVolumes(notes)
	}
	return err
}

// grantVolumes makes the user of a process the owner of its volumes. Where it does not, it writes the reason to the
// process's log: the process may only need to read, so it starts anyway.
func (r serviceRecord) grantVolumes(log io.Writer) {
	if len(r.Volumes) == 0 {
		return
	}
	var who account
	err := inside(r.Leader, func() (err error) {
		who, err = lookUp(r.Spec.User)
		return err
	})
	if err != nil || who.uid == 0 { // the start reports the error, and root can write anyway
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
func (g volumeGrant) grant(who account) error {
	volume, err := g.Bind.openRoot()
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
	owner := statOf(top).Uid
	if owner != 0 && owner != who.uid && g.Shared {
		return fmt.Errorf("it belongs to user %d, and another service or instance uses it", owner)
	}
	s := volumeScan{grant: g, volume: volume, uid: who.uid}
	image, done, err := viewImage(string(g.Image), g.Lower)
	if err != nil {
		return err
	}
	defer done()
	if s.source, err = image.dir(g.Bind.At); err != nil {
		return err
	}
	if s.source != nil {
		defer s.source.Close()
	}
	if owner == who.uid {
		return chownAll(volume, s.addedParents(), who)
	}
	if err := s.dir(".", 0); err != nil {
		return err
	}
	if err := chownAll(volume, append(s.seeded, s.made...), who); err != nil {
		return err
	}
	dir, err := openDir(volume, ".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Chmod(top.Mode()|0o700), dir.Chown(int(who.uid), int(who.gid)), dir.Close())
}

func chownAll(volume *os.Root, names []string, who account) error {
	for _, name := range names {
		if err := volume.Lchown(name, int(who.uid), int(who.gid)); err != nil {
			return err
		}
	}
	return nil
}

// volumeScan searches a volume for data of other users.
type volumeScan struct {
	grant  volumeGrant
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
			if info, err := s.volume.Lstat(name); err == nil && statOf(info).Uid == 0 && s.entry(name, 0) == nil {
				added = append(added, s.made...)
			}
		}
	}
	return added
}

// dir returns an error for the first entry below a directory that is data of another user.
func (s *volumeScan) dir(name string, depth int) error {
	if depth > walkDepth {
		return fmt.Errorf("it has more than %d levels of directories", walkDepth)
	}
	dir, err := openDir(s.volume, name)
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(walkPart)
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
	switch owner := statOf(info).Uid; {
	case owner == s.uid:
	case at == driver.ArtifactsDir && owner == 0 && info.IsDir(): // artifacts stay root's
		return nil
	case s.isSeeded(name, info):
		s.seeded = append(s.seeded, name)
	case name == lostAndFound && info.IsDir():
	case leadsToMount && info.IsDir(): // created by systemd-nspawn
		s.made = append(s.made, name)
	case leadsToMount && info.Size() == 0: // the mount point of a file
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
