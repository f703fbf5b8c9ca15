package mounts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/thread"
)

// Attach creates the mount points and each tmpfs, and moves each staged mount that lies in another into that one. It
// follows no link, so it fails if somebody has put one on the way since Resolve.
func (p *Plan) Attach() error {
	if err := p.record.Shift().RunAsRoot(p.secureMachineID); err != nil || len(p.tree.mounts) == 0 {
		return err
	}
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_FS); err != nil { // threads share their umask by default
			return err
		}
		unix.Umask(0)
		if err := p.record.Shift().BecomeRoot(); err != nil {
			return err
		}
		if err := p.stageTmpfs(); err != nil {
			return err
		}
		return p.nestMounts()
	})
}

// nestMounts needs three passes: a read-only mount gets no mount points, and the flag applies to all mounts in it.
func (p *Plan) nestMounts() error {
	points := map[*Mount]int{}
	defer func() {
		for _, point := range points {
			_ = unix.Close(point)
		}
	}()
	for _, m := range p.tree.mounts {
		if m.holder.role == nspawnFiles {
			continue
		}
		point, err := createMountPoint(m)
		if err != nil {
			return refuse(m, "create its mount point %s in %s: %v", printable(m.Target), m.holder, err)
		}
		points[m] = point
	}
	for _, m := range p.tree.mounts {
		if !m.bind.ReadOnly {
			continue
		}
		readOnly := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
		if err := unix.MountSetattr(unix.AT_FDCWD, m.Source, unix.AT_RECURSIVE, readOnly); err != nil {
			return refuse(m, "make it read-only: %v", err)
		}
	}
	for _, m := range p.tree.mounts {
		if m.isOutermost() {
			continue
		}
		if err := unix.MoveMount(unix.AT_FDCWD, m.Source, points[m], "", unix.MOVE_MOUNT_T_EMPTY_PATH); err != nil {
			return refuse(m, "attach it to %s: %v", m.holder, err)
		}
	}
	return nil
}

// createMountPoint returns a descriptor of the target, and creates what is missing of it.
func createMountPoint(m *Mount) (int, error) {
	at, err := openEntry(m.holder.Source, "")
	if err != nil {
		return -1, err
	}
	names := strings.Split(m.holder.relative(m.Target), "/")
	for n, name := range names {
		next, err := openBeneath(at, name, 0)
		if errors.Is(err, unix.ENOENT) && m.beneath == missing {
			next, err = createEntry(at, name, modeOfEntry(m, n == len(names)-1), m.holder)
		}
		_ = unix.Close(at)
		if errors.Is(err, unix.ELOOP) {
			return -1, errors.New("a symbolic link has just appeared on the way: start the instance again")
		}
		if err != nil {
			return -1, err
		}
		at = next
	}
	return at, nil
}

// modeOfEntry returns the type and mode of a new mount point, or of a directory on the way to it.
func modeOfEntry(m *Mount, isMountPoint bool) uint32 {
	isFile := isMountPoint && !m.isDir
	isOfReader := m.holder.role == namedVolume && m.holder.bind.ReadOnly
	switch {
	case isOfReader && isFile:
		return unix.S_IFREG | machine.PlaceholderFile
	case isOfReader, m.isForImage && isMountPoint && m.holder.isRequested(): // see lacksDirectory
		return unix.S_IFDIR | machine.PlaceholderDir
	case isFile:
		return unix.S_IFREG | 0o644
	case isMountPoint && m.role == tmpfs && m.holder.role == rootFiles: // the next start takes it for the image's
		return unix.S_IFDIR | defaultTmpfsMode
	}
	return unix.S_IFDIR | 0o755
}

func createEntry(dir int, name string, mode uint32, holder *Mount) (fd int, err error) {
	if mode&unix.S_IFMT == unix.S_IFDIR {
		err = unix.Mkdirat(dir, name, mode&^unix.S_IFMT)
	} else {
		err = unix.Mknodat(dir, name, mode, 0)
	}
	if err != nil && !errors.Is(err, unix.EEXIST) { // another machine with the same volume may have been faster
		return -1, err
	}
	if holder.role == mountedFile { // all of that belongs to one user
		var owner unix.Stat_t
		if err := unix.Fstat(dir, &owner); err != nil {
			return -1, err
		}
		if err := unix.Fchownat(dir, name, int(owner.Uid), int(owner.Gid), unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return -1, err
		}
	}
	return openBeneath(dir, name, 0)
}

// stageTmpfs mounts each tmpfs after the staged binds.
func (p *Plan) stageTmpfs() error {
	next := len(p.record.AllBinds())
	for _, m := range p.tree.mounts {
		if m.role != tmpfs {
			continue
		}
		m.Source = p.stagedAt(next)
		next++
		if err := errors.Join(os.MkdirAll(filepath.Dir(m.Source), 0o700), os.Mkdir(m.Source, 0o700)); err != nil {
			return err
		}
		flags, data := p.tmpfsOptions(m)
		m.bind.ReadOnly = flags&unix.MS_RDONLY != 0
		if err := unix.Mount("tmpfs", m.Source, "tmpfs", flags&^unix.MS_RDONLY, data); err != nil {
			return refuse(m, "%v; check its options", err)
		}
	}
	return nil
}

// tmpfsFlags has the options of a tmpfs that are flags of its mount.
var tmpfsFlags = map[string]struct{ set, clear uintptr }{
	"ro":          {set: unix.MS_RDONLY},
	"rw":          {clear: unix.MS_RDONLY},
	"noexec":      {set: unix.MS_NOEXEC},
	"exec":        {clear: unix.MS_NOEXEC},
	"nosuid":      {set: unix.MS_NOSUID},
	"suid":        {clear: unix.MS_NOSUID},
	"nodev":       {set: unix.MS_NODEV},
	"noatime":     {set: unix.MS_NOATIME, clear: unix.MS_STRICTATIME},
	"relatime":    {clear: unix.MS_NOATIME | unix.MS_STRICTATIME},
	"strictatime": {set: unix.MS_STRICTATIME},
	"nodiratime":  {set: unix.MS_NODIRATIME},
}

// defaultTmpfsMode is the mode of a tmpfs at a path that the image lacks.
const defaultTmpfsMode = 0o1777

// tmpfsOptions returns the arguments of mount(2). By default, a tmpfs has the mode of the image's directory.
func (p *Plan) tmpfsOptions(m *Mount) (flags uintptr, data string) {
	flags = unix.MS_NOEXEC | unix.MS_NOSUID | unix.MS_NODEV | unix.MS_STRICTATIME
	mode := p.root.ModeOf(m.Path, defaultTmpfsMode)
	options := []string{fmt.Sprintf("mode=%o,size=%dk", mode, DefaultTmpfsKB(p.record))}
	for _, option := range m.options {
		if flag, isFlag := tmpfsFlags[option]; isFlag {
			flags = flags&^flag.clear | flag.set
		} else {
			options = append(options, option)
		}
	}
	uid, gid := OwnerOf(m.options)
	owner := fmt.Sprintf(",uid=%d,gid=%d", p.record.Shift().OnNode(uid), p.record.Shift().OnNode(gid))
	return flags, strings.Join(options, ",") + owner // the last value counts
}

// DefaultTmpfsKB returns the default size of a tmpfs in KiB. No kill frees it, so a full one leaves room for process 1.
func DefaultTmpfsKB(r machine.Record) int { return r.Spec.MemoryMB * 512 }

// OwnerOf returns the ids in the options of a tmpfs.
func OwnerOf(options []string) (uid, gid int) {
	for _, option := range options {
		_, _ = fmt.Sscanf(option, "uid=%d", &uid)
		_, _ = fmt.Sscanf(option, "gid=%d", &gid)
	}
	return uid, gid
}

// Arguments returns the arguments that make systemd-nspawn mount what Attach has prepared.
func (p *Plan) Arguments() (args []string) {
	escape := strings.NewReplacer(`\`, `\\`, ":", `\:`)
	for _, m := range p.tree.mounts {
		if m.isOutermost() {
			args = append(args, "--bind="+m.Source+":"+escape.Replace(m.Target))
		}
	}
	return args
}

// ReleaseTmpfs unmounts the staged copies after systemd-nspawn has mounted them, so that the memory of each tmpfs is
// freed when the machine ends.
func (p *Plan) ReleaseTmpfs() (err error) {
	if !slices.ContainsFunc(p.tree.mounts, func(m *Mount) bool { return m.role == tmpfs }) {
		return nil
	}
	for _, m := range p.tree.mounts {
		if m.isOutermost() {
			err = errors.Join(err, machine.DetachMount(m.Source))
		}
	}
	return err
}
