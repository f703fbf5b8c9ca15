package dirowner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// AdoptFiles gives root's files below a directory the user and the group of that directory. It does nothing unless
// that has an OtherUser. After an error it continues with the other files.
func AdoptFiles(dir string) error {
	if _, isOther := OtherUser(dir); !isOther {
		return nil
	}
	top, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer top.Close()
	var owner unix.Stat_t
	if err = unix.Fstat(int(top.Fd()), &owner); err == nil {
		err = adoptEntry(int(top.Fd()), ".", &owner)
	}
	if err != nil {
		return fmt.Errorf("give the files in %s to its owner: %w", dir, err)
	}
	return nil
}

// adoptEntry works on a descriptor, so that nobody can replace the entry between the check and the change.
func adoptEntry(parent int, name string, owner *unix.Stat_t) error {
	// Without O_PATH, closing the descriptor would end SQLite's locks on the file.
	fd, err := unix.Openat(parent, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	var names []string
	if info.Mode&unix.S_IFMT == unix.S_IFDIR {
		if names, err = listNames(fd); err != nil {
			return err
		}
		if name == "lost+found" || slices.ContainsFunc(names, marksAgentState) {
			return nil
		}
	} else if info.Nlink > 1 { // its other name may be outside
		return nil
	}
	var failures error
	if info.Uid == 0 {
		failures = unix.Fchownat(fd, "", int(owner.Uid), int(owner.Gid), unix.AT_EMPTY_PATH)
	}
	for _, child := range names {
		if err := adoptEntry(fd, child, owner); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", child, err))
		}
	}
	return failures
}

func listNames(dir int) ([]string, error) {
	fd, err := unix.Openat(dir, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), ".")
	defer file.Close()
	return file.Readdirnames(0)
}

func marksAgentState(name string) bool {
	return slices.Contains([]string{"agent.lock", "agent.json", "machines", "volumes"}, name)
}
