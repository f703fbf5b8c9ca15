package nspawn

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// findDevices returns the devices for the entries of Runtime.Devices. A directory stands for the devices below it.
func (d *Driver) findDevices(entries []string) (all []machine.Device, err error) {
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
		found, err := devicesBelow(machine.Bind{Root: root, Rel: rel, At: at})
		if err != nil {
			return nil, fmt.Errorf("read the device %s: %w", onNode, err)
		}
		if len(found) == 0 {
			return nil, model.Errorf(model.Invalid,
				"%s is not a device and contains none: mount it as a volume", onNode)
		}
		all = append(all, found...)
	}
	return all, nil
}

// devicesBelow follows no links, because other machines can write to allowed directories.
func devicesBelow(b machine.Bind) (found []machine.Device, err error) {
	top := filepath.Join(b.Root, b.Rel)
	err = filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type()&fs.ModeDevice == 0 {
			return err
		}
		below := strings.TrimPrefix(path, top)
		fd, err := machine.Bind{Root: b.Root, Rel: b.Rel + below}.Open()
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		var info unix.Stat_t
		err = unix.Fstat(fd, &info)
		found = append(found, machine.Device{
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
