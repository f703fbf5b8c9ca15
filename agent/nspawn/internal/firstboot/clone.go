package firstboot

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// KeysOfClone returns the ssh keys of a launch if another instance last ran on its root volume.
func KeysOfClone(root machine.Rootfs, spec driver.Spec) []string {
	previous := ReadOwner(root).Name
	isOfImage := spec.Root.Fill
	if isOfImage || previous == "" || previous == spec.Hostname {
		return nil
	}
	return machine.OrZero(spec.FirstBoot).SSHKeys
}

// ReplaceKeys renames the authorized_keys files of a clone's users, and authorizes the given keys for root.
func ReplaceKeys(root machine.Rootfs, keys []string) error {
	text := strings.Join(keys, "\n") + "\n"
	homes, err := listHomes(root)
	if err != nil {
		return err
	}
	for _, home := range homes {
		for _, name := range []string{"authorized_keys", "authorized_keys2"} {
			file := path.Join(home, ".ssh", name)
			if present, _ := root.Text(file, int64(len(text))); present == text {
				continue // the same person's, or written before a crash
			}
			if err := setAside(root, file); err != nil {
				return fmt.Errorf("rename its %s: %w", file, err)
			}
		}
	}
	return errors.Join(authorizeKeys(root, keys), replaceSeededKeys(root, keys))
}

func listHomes(root machine.Rootfs) ([]string, error) {
	users, err := root.Text("/etc/passwd", 16<<20)
	homes := []string{"/root"}
	for line := range strings.Lines(users) {
		if fields := strings.Split(line, ":"); len(fields) == 7 {
			homes = append(homes, fields[5])
		}
	}
	return homes, err
}

// setAside durably renames a file or a link, if it exists.
func setAside(root machine.Rootfs, file string) error {
	dir, err := root.Dir(path.Dir(file))
	if dir == nil {
		return err
	}
	defer dir.Close()
	err = dir.Rename(path.Base(file), path.Base(file)+".before-clone")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return root.SyncFile(path.Dir(file))
}
