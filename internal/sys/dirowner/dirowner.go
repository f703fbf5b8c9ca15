// Package dirowner gives the files that root has created in a server's data directory to the owner of that directory,
// as which the server usually runs.
//
// That user is not trusted: no link leads to a file outside of the directory. The state of an agent keeps its owners,
// because they are those of the files of instances.
package dirowner

import (
	"os"
	"syscall"
)

// OtherUser returns the id of a directory's owner, if this process is root and that owner is not.
func OtherUser(dir string) (uid uint32, isOther bool) {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return 0, false
	}
	uid = info.Sys().(*syscall.Stat_t).Uid
	return uid, uid != 0
}
