package machine

import (
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// OrZero returns the value of a setting, or the zero value if it is not set.
func OrZero[T any](setting *T) (value T) {
	if setting != nil {
		value = *setting
	}
	return value
}

// setUlimits sets resource limits of a process.
func setUlimits(pid int, entries []string) error {
	for _, entry := range entries {
		limit, _ := model.ParseUlimit(entry) // validated
		if err := unix.Prlimit(pid, limit.Resource, &unix.Rlimit{Cur: limit.Soft, Max: limit.Hard}, nil); err != nil {
			return fmt.Errorf("set the ulimit %s: %w: choose a limit that the node allows", entry, err)
		}
	}
	return nil
}

// withGroups adds groups to an account. The thread has to be in the machine.
func (a account) withGroups(names []string) (account, error) {
	for _, name := range names {
		gid, err := lookUpGroup(name)
		if err != nil {
			return a, err
		}
		if !slices.Contains(a.groups, gid) {
			a.groups = append(a.groups, gid)
		}
	}
	return a, nil
}
