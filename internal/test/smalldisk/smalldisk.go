// Package smalldisk gives tests a real file system that they can fill. It needs root, mkfs.ext4 and a loop device.
package smalldisk

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// Mount mounts a new ext4 file system at an existing directory until the test ends.
func Mount(t testing.TB, dir string, mebibytes int) {
	t.Helper()
	mount(t, dir, mebibytes, `mkfs.ext4 -q -m 0 -b 4096 "$0" "$1"M`)
}

// MountXFS is Mount for the smallest XFS, which has reflinks. It needs mkfs.xfs.
func MountXFS(t testing.TB, dir string) {
	t.Helper()
	mount(t, dir, 300, `truncate -s "$1"M "$0" && mkfs.xfs -q "$0"`)
}

func mount(t testing.TB, dir string, mebibytes int, format string) {
	t.Helper()
	script := format + ` && mount -o loop "$0" "$2"`
	image := filepath.Join(t.TempDir(), "disk")
	if out, err := exec.Command("sh", "-c", script, image, strconv.Itoa(mebibytes), dir).CombinedOutput(); err != nil {
		t.Fatalf("mount a small disk: %v: %s", err, out)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// Fill lets a file on such a disk take all free space.
func Fill(t testing.TB, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := unix.Fallocate(int(f.Fd()), 0, 0, 4<<30); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("fill the disk of %s: %v", path, err)
	}
}
