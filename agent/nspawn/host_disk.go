package nspawn

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/fscall"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// hostDisk says where a host path was at the start of a machine.
type hostDisk struct {
	MountPoint string    `json:"mountPoint"`
	Inode      uint64    `json:"inode"`
	SeenAt     time.Time `json:"seenAt"`
}

// checkHostDisks refuses a machine that would write to what a disk hides while it is mounted.
func (d *Driver) checkHostDisks(spec driver.Spec) error {
	for _, v := range spec.Volumes {
		if v.HostPath == "" || v.ReadOnly || model.IsTimeZoneFile(v.HostPath) {
			continue
		}
		if err := d.checkHostDisk(v.HostPath); err != nil {
			return err
		}
	}
	return nil
}

func (d *Driver) checkHostDisk(hostPath string) error {
	var stat unix.Stat_t
	path, err := filepath.EvalSymlinks(hostPath)
	if err != nil || unix.Stat(path, &stat) != nil {
		return nil // the mount reports it
	}
	file := filepath.Join(d.opts.StateDir, "host-disks", fmt.Sprintf("%x", sha256.Sum256([]byte(path))))
	last := readHostDisk(file)
	now := hostDisk{MountPoint: findMountPoint(path), Inode: stat.Ino, SeenAt: time.Now()}
	isUnmounted := len(now.MountPoint) < len(last.MountPoint) && now.Inode != last.Inode
	isUntouched := time.Unix(stat.Ctim.Unix()).Before(last.SeenAt) // otherwise someone has moved the files here
	if isUnmounted && isUntouched {
		return model.Errorf(model.NotFound, "the disk of the bind mount %s is not mounted at %s: mount it, "+
			"or run touch %[1]s on the node to continue without it", hostPath, last.MountPoint)
	}
	if err := now.store(file); err != nil { // a full disk must not keep the machine from starting
		d.opts.Logger.Warn("the disk of a bind mount was not recorded", "path", hostPath, "err", err)
	}
	return nil
}

// readHostDisk returns the zero value if there is no readable record.
func readHostDisk(file string) (h hostDisk) {
	if text, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(text, &h)
	}
	return h
}

func (h hostDisk) store(file string) error {
	if h.MountPoint == "/" { // it cannot be missing
		return os.RemoveAll(file)
	}
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return replace.File(file, text)
}

// findMountPoint returns the nearest mount point at or above an absolute path without links.
func findMountPoint(path string) string {
	for ; path != "/"; path = filepath.Dir(path) {
		if stat, err := fscall.Stat(unix.AT_FDCWD, path, 0); err == nil && stat.IsMountRoot {
			break
		}
	}
	return path
}
