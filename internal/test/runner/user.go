package main

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// ordinaryUser returns attributes with which root starts a process that has no capability and is not root. The process
// is the only user of a new user namespace, where it owns root's files, so it can use root's caches of Go. For a caller
// who is not root, the result is nil.
func ordinaryUser() (*syscall.SysProcAttr, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	const daemon = 1 // some programs need a user with a name
	attributes := userNamespace(daemon, daemon)
	// Under sudo, the checkout or the cache may belong to another user.
	probe := exec.Command("sh", "-c", `test -O "$(pwd -P)" && test -O "$(go env GOCACHE)"`)
	probe.SysProcAttr = attributes
	if err := probe.Run(); err != nil {
		return nil, fmt.Errorf("dropping privileges needs user namespaces, and a checkout that root owns: %w", err)
	}
	return attributes, nil
}

// userNamespace returns the attributes of a new user namespace in which the caller has the given ids.
func userNamespace(user, group int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: user, HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: group, HostID: os.Getegid(), Size: 1}},
	}
}
