package nspawn

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// device is a device of the node in a machine. The machine gets its own file, so that it cannot change the node's.
type device struct {
	Path   string `json:"path"` // in the machine
	Number uint64 `json:"number"`
	Mode   uint32 `json:"mode"`
	UID    int    `json:"uid"`
	GID    int    `json:"gid"`
}

// findDevices returns the devices for the entries of Runtime.Devices. A directory stands for the devices below it.
func (d *Driver) findDevices(entries []string) (all []device, err error) {
	for _, entry := range entries {
		onNode, at, _ := model.ParseDevice(entry) // validated
		if !slices.ContainsFunc(d.opts.HostPaths, func(dir string) bool { return model.Within(onNode, dir) }) {
			return nil, model.Errorf(model.Forbidden,
				"the device %s is not allowed on this node: start its agent with --allow-host-path %[1]s", onNode)
		}
		root, rel, err := d.allowed(onNode)
		if err != nil {
			return nil, err
		}
		found, err := devicesBelow(bind{Root: root, Rel: rel, At: at})
		if err != nil {
			return nil, fmt.Errorf("read the device %s: %w", onNode, err)
		}
		if len(found) == 0 {
			return nil, model.Errorf(model.Invalid, "%s is no device and contains none: mount it as a volume", onNode)
		}
		all = append(all, found...)
	}
	return all, nil
}

// devicesBelow follows no links, because other machines can write to allowed directories.
func devicesBelow(b bind) (found []device, err error) {
	top := filepath.Join(b.Root, b.Rel)
	err = filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type()&fs.ModeDevice == 0 {
			return err
		}
		below := strings.TrimPrefix(path, top)
		fd, err := bind{Root: b.Root, Rel: b.Rel + below}.open()
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		var info unix.Stat_t
		err = unix.Fstat(fd, &info)
		found = append(found, device{
			Path:   b.At + below,
			Number: info.Rdev,
			Mode:   info.Mode,
			UID:    int(info.Uid),
			GID:    int(info.Gid),
		})
		return err
	})
	return found, err
}

// createDevices creates the files of devices. The thread has to be in the machine.
func createDevices(all []device) error {
	unix.Umask(0)
	for _, d := range all {
		_ = os.Remove(d.Path) // systemd-nspawn creates some, such as /dev/net/tun
		err := errors.Join(os.MkdirAll(filepath.Dir(d.Path), 0o755), unix.Mknod(d.Path, d.Mode, int(d.Number)))
		if err = errors.Join(err, os.Lchown(d.Path, d.UID, d.GID)); err != nil {
			return fmt.Errorf("create the device %s: %w", d.Path, err)
		}
	}
	return nil
}
