package firstboot

import (
	"errors"
	"fmt"
	"io"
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
	return ReplaceKeysWhere(root, keys, func(string) (bool, error) { return true, nil })
}

// ReplaceKeysWhere is ReplaceKeys for the directories that a function selects. These need not exist.
func ReplaceKeysWhere(root machine.Rootfs, keys []string, selects func(dir string) (bool, error)) error {
	homes, err := listHomes(root)
	if err != nil {
		return err
	}
	ifSelected := func(dir string, change func() error) error {
		if isSelected, err := selects(dir); err != nil || !isSelected {
			return err
		}
		return change()
	}
	for _, home := range homes {
		if err := ifSelected(path.Join(home, ".ssh"), func() error { return setKeysAside(root, home, keys) }); err != nil {
			return err
		}
	}
	return errors.Join(
		ifSelected(path.Dir(rootKeysFile), func() error { return authorizeKeys(root, keys) }),
		ifSelected(seedDir, func() error { return replaceSeededKeys(root, keys) }))
}

// The limits of the search for home directories in a volume, for which a start has to wait.
const (
	maxHomeDepth   = 3
	maxHomeEntries = 20_000
)

// SetKeysAsideIn renames the authorized_keys files of the home directories near the top of a volume. That reaches the
// users who come only with a later restore of the root.
func SetKeysAsideIn(volume machine.Rootfs, keys []string) error {
	remaining := maxHomeEntries
	for queue := []string{""}; len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		isHome := volume.Has(dir + "/.ssh")
		if isHome {
			if err := setKeysAside(volume, dir+"/", keys); err != nil {
				return err
			}
		}
		hasOnlyUserFiles := isHome && dir != ""
		if hasOnlyUserFiles || remaining == 0 || strings.Count(dir, "/") == maxHomeDepth {
			continue
		}
		entries, err := listEntries(volume, dir, remaining)
		if err != nil && !errors.Is(err, fs.ErrPermission) { // its owner may be outside of the user namespace
			return err
		}
		remaining -= len(entries)
		for _, entry := range entries {
			if entry.IsDir() {
				queue = append(queue, dir+"/"+entry.Name())
			}
		}
	}
	return nil
}

// listEntries returns up to limit entries of a directory, and none for anything else.
func listEntries(root machine.Rootfs, name string, limit int) ([]fs.DirEntry, error) {
	dir, err := root.Dir(name)
	if dir == nil {
		return nil, err
	}
	defer dir.Close()
	file, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	entries, err := file.ReadDir(limit)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return entries, err
}

// setKeysAside renames the authorized_keys files in a home directory, unless they have exactly the given keys.
func setKeysAside(root machine.Rootfs, home string, keys []string) error {
	text := strings.Join(keys, "\n") + "\n"
	for _, name := range []string{"authorized_keys", "authorized_keys2"} {
		file := path.Join(home, ".ssh", name)
		if present, _ := root.Text(file, int64(len(text))); present == text {
			continue // the same person's, or written before a crash
		}
		if err := setAside(root, file); err != nil {
			return fmt.Errorf("rename its %s: %w", file, err)
		}
	}
	return nil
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
