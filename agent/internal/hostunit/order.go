package hostunit

import (
	"context"
	"path/filepath"
	"slices"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/coreos/go-systemd/v22/unit"
)

// AfterNetwork makes a unit stop while the host has its network, its resolver and its remote file systems.
func AfterNetwork() systemd.Property {
	return systemd.PropAfter("network.target", "network-online.target", "nss-lookup.target", "remote-fs.target")
}

// AfterMounts makes a unit stop before the file systems with these paths are unmounted. The targets do not cover mounts
// with the option nofail.
func AfterMounts(ctx context.Context, conn *systemd.Conn, paths []string) systemd.Property {
	var names []string
	for _, path := range paths {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			path = target
		}
		for ; path != filepath.Dir(path); path = filepath.Dir(path) {
			names = append(names, unit.UnitNamePathEscape(path)+".mount")
		}
	}
	after := []string{"local-fs.target"}
	mounts, _ := conn.ListUnitsByPatternsContext(ctx, []string{"mounted"}, []string{"*.mount"}) // no start fails for it
	for _, m := range mounts {
		if slices.Contains(names, m.Name) {
			after = append(after, m.Name)
		}
	}
	return systemd.PropAfter(after...)
}
