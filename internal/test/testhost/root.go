package testhost

import (
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

//go:embed scripts
var scripts embed.FS

// script writes an embedded script to a directory and returns its path. Pass the path to bash instead of executing it:
// a child that another goroutine forks meanwhile holds the file open for writing, and exec then fails with ETXTBSY.
func script(dir, name string) (string, error) {
	text, err := scripts.ReadFile("scripts/" + name)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, name)
	return path, os.WriteFile(path, text, 0o755)
}

// BuildRoot creates a Debian root file system in dir, which must not exist yet. It copies the given packages and their
// dependencies from this machine, and leaves out packages that aren't installed here. This takes about a second.
func BuildRoot(ctx context.Context, dir string, packages ...string) error {
	return buildWith(ctx, "mkdeb.sh", append([]string{dir}, packages...))
}

// buildWith runs an embedded script that creates a root file system.
func buildWith(ctx context.Context, name string, args []string) error {
	work, err := os.MkdirTemp("", "testhost-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	path, err := script(work, name)
	if err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, "bash", append([]string{path}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("make a Debian root: %w: %s", err, out)
	}
	return nil
}

// hostPackages returns the packages that muster and its tests need on a host.
func hostPackages() []string {
	return []string{
		"systemd-sysv", "systemd", "dbus", "systemd-container", "iproute2", "busybox-static", "coreutils", "bash", "dash",
		"util-linux", "sed", "grep", "mawk", "nftables", "procps", "base-files", "libc-bin", "hostname",
		"findutils",
	}
}

// masked returns the units that a host doesn't need and that would delay its boot.
func masked() []string {
	return []string{"console-getty.service", "getty.target", "systemd-timesyncd.service", "systemd-networkd.service", "systemd-resolved.service", "timers.target"}
}

// Download fetches the release of a host, so that Boot needs no network.
func Download(ctx context.Context, o Options) error {
	dir, err := os.MkdirTemp("/var/tmp", "debian-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return buildHost(ctx, dir, o)
}

// buildHost creates the root file system of a host.
func buildHost(ctx context.Context, dir string, o Options) error {
	name, args := "mkdeb.sh", []string{dir}
	if o.Release != "" {
		name, args = "release.sh", []string{dir, o.Release}
	}
	if err := buildWith(ctx, name, slices.Concat(args, hostPackages(), o.Packages)); err != nil {
		return err
	}
	if _, err := script(dir, "init.sh"); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(dir, "etc/hostname")) // this machine's, if there is one: each host has its own name
	for _, unit := range masked() {
		path := filepath.Join(dir, "etc/systemd/system", unit)
		_ = os.RemoveAll(path) // exists if the unit is enabled
		if err := os.Symlink("/dev/null", path); err != nil {
			return err
		}
	}
	return nil
}
