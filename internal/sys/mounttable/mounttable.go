// Package mounttable reads the mounts of a process from /proc. On macOS, no process has any.
//
// It skips a line that cannot be parsed, where its library would give up the whole table.
package mounttable

import (
	"os"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Mount is one line of the table. Its paths are unescaped.
type Mount = mountinfo.Info

// OfProcess returns the mounts of a process id or of "self", or nil if the process has ended.
func OfProcess(pid string) []*Mount {
	table, _ := os.ReadFile("/proc/" + pid + "/mountinfo")
	return Parse(table)
}

// IsWritable reports whether a mount is not read-only.
func IsWritable(m *Mount) bool { return strings.HasPrefix(m.Options, "rw") }

// Device returns the number of a mount's file system, as stat(2) does.
func Device(m *Mount) uint64 { return unix.Mkdev(uint32(m.Major), uint32(m.Minor)) }
