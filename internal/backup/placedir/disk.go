// Package placedir judges a directory as a place for backups, and writes the commands that open it to the server's
// systemd unit. It compares file systems, so it takes two partitions of one disk for two disks.
package placedir

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/sys/mounttable"
	"github.com/muster-cloud/muster/model"
)

// usualVolumes is the default state directory of an agent on the same machine.
const usualVolumes = "/var/lib/muster"

// Disk is a file system.
type Disk struct {
	Device   uint64
	Free     int64 // bytes
	InMemory bool
}

// DiskOf returns the file system that has a directory, or would have it after its creation.
func DiskOf(dir string) (Disk, error) {
	dir = nearestExisting(dir)
	var file unix.Stat_t
	var system unix.Statfs_t
	if err := cmp.Or(unix.Stat(dir, &file), unix.Statfs(dir, &system)); err != nil {
		return Disk{}, fmt.Errorf("examine %s: %w", dir, err)
	}
	return Disk{file.Dev, diskreserve.SpaceOf(&system).Free, system.Type == unix.TMPFS_MAGIC}, nil
}

// nearestExisting returns a directory or its nearest parent that exists, without links.
func nearestExisting(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if resolved, err := filepath.EvalSymlinks(dir); err == nil {
			return resolved
		}
	}
	return dir
}

// Risk returns how the backups in a directory would be lost with the server whose data is in dataDir, or "".
func Risk(dir, dataDir string) string {
	place, err := DiskOf(dir)
	switch {
	case err != nil:
		return "" // backups fail, which is reported
	case isPrivateTemp(dir):
		return "is in the private temporary directory of the server, which systemd deletes when the server stops"
	case place.InMemory:
		return "is in memory, and is lost at the next boot"
	}
	for _, data := range []string{dataDir, usualVolumes} {
		var file unix.Stat_t
		if unix.Stat(data, &file) == nil && file.Dev == place.Device {
			return "is on the disk of the data, and would be lost with it"
		}
	}
	return ""
}

// isPrivateTemp reports whether a directory is in the /tmp or /var/tmp that systemd has made for this process.
func isPrivateTemp(dir string) bool {
	dir = nearestExisting(dir)
	private, longest := false, 0
	for _, m := range mounttable.OfProcess("self") {
		if model.Within(dir, m.Mountpoint) && len(m.Mountpoint) >= longest {
			private, longest = strings.Contains(m.Root, "/systemd-private-"), len(m.Mountpoint)
		}
	}
	return private
}
