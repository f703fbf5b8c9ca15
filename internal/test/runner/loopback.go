package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// prepareLoopback tries confineToLoopback with and without privileges, and downloads the modules, which a confined
// go test cannot do.
func prepareLoopback(asUser *syscall.SysProcAttr) error {
	for _, attributes := range []*syscall.SysProcAttr{nil, asUser} {
		probe := exec.Command("true")
		probe.SysProcAttr = attributes
		confineToLoopback(probe)
		if out, err := probe.CombinedOutput(); err != nil {
			return fmt.Errorf("cannot create a network namespace: %w %s", err, bytes.TrimSpace(out))
		}
	}
	download := exec.Command("go", "mod", "download")
	download.Env = append(os.Environ(), "GOMAXPROCS=32") // the number of parallel downloads
	download.Stderr = os.Stderr
	_ = download.Run() // go test names a missing module if the tests need it
	return nil
}

// confineToLoopback makes a command start in a new network namespace. It is for the whole go test, because Go caches no
// result of a test program that -exec wraps.
func confineToLoopback(cmd *exec.Cmd) {
	var attributes syscall.SysProcAttr
	if cmd.SysProcAttr != nil {
		attributes = *cmd.SysProcAttr
	} else if os.Geteuid() != 0 {
		attributes = *userNamespace(os.Geteuid(), os.Getegid())
	}
	attributes.Cloneflags |= syscall.CLONE_NEWNET
	wrapper := []string{"sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
	if attributes.Cloneflags&syscall.CLONE_NEWUSER != 0 {
		attributes.AmbientCaps = []uintptr{unix.CAP_NET_ADMIN} // only for ip
		wrapper = append(wrapper, "setpriv", "--ambient-caps=-net_admin", "--inh-caps=-net_admin")
	}
	cmd.Path = "/bin/sh"
	cmd.Args = append(wrapper, cmd.Args...)
	cmd.SysProcAttr = &attributes
}
