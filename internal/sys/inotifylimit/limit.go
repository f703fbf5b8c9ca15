// Package inotifylimit raises the kernel's limit of inotify instances for each user. A booted Debian holds about nine,
// and all systems of a node share the default of 128. It never lowers the limit, and its change ends with a reboot.
package inotifylimit

import (
	"os"
	"strconv"
	"strings"
)

// Wanted is enough for about a hundred booted systems.
const Wanted = 1024

// Setting is the path of a file with the limit.
type Setting string

// Kernel is the setting of this machine.
const Kernel Setting = "/proc/sys/fs/inotify/max_user_instances"

// Raise sets the limit to Wanted if it is lower.
func (s Setting) Raise() error {
	limit, err := s.Check()
	if err != nil || limit >= Wanted {
		return err
	}
	return os.WriteFile(string(s), []byte(strconv.Itoa(Wanted)+"\n"), 0)
}

// Check returns the limit, and the reason if Raise would fail. It changes nothing.
func (s Setting) Check() (int, error) {
	text, err := os.ReadFile(string(s))
	if err != nil {
		return 0, err
	}
	limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || limit >= Wanted {
		return limit, err
	}
	file, err := os.OpenFile(string(s), os.O_WRONLY, 0)
	if err != nil {
		return limit, err
	}
	return limit, file.Close()
}
