package nspawn

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/thread"
)

// mountOverlay mounts the layers of an image. The options of a mount have room for 4 KB, so lower names the layers
// relative to the image's directory.
func mountOverlay(image, lower, target string, flags uintptr, more string) error {
	if lower == "" {
		return unix.Mount("muster", target, "overlay", flags, "lowerdir="+image+more)
	}
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_FS); err != nil {
			return err
		}
		if err := unix.Chdir(image); err != nil {
			return err
		}
		return unix.Mount("muster", target, "overlay", flags, "lowerdir="+lower+more)
	})
}

// viewImage returns the files of an image, and the function that ends their use. The layers of an OCI image are mounted
// in a namespace that ends at once, so that only a descriptor holds the mount.
func viewImage(image, lower string) (view rootfs, done func(), err error) {
	if !strings.Contains(lower, ":") { // an overlay without an upper layer needs two
		return rootfs(image + "/" + lower), func() {}, nil
	}
	var root *os.File
	err = thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return err
		}
		if err := unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, ""); err != nil {
			return err
		}
		if err := unix.Chdir(image); err != nil {
			return err
		}
		if err := unix.Mount("muster", image, "overlay", unix.MS_RDONLY|unix.MS_NODEV, "lowerdir="+lower); err != nil {
			return err
		}
		root, err = os.Open(image)
		return err
	})
	if err != nil {
		return "", nil, fmt.Errorf("mount the layers of the image: %w", err)
	}
	return rootfs(descriptorPath(int(root.Fd()))), func() { _ = root.Close() }, nil
}
