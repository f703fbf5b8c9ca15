package isolate

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
)

// childVariable is set in the process of a test.
const childVariable = "TEST_ISOLATED"

// self returns a command that starts this test binary again.
func self(args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	return cmd
}

// child returns the command for an isolated process, with the flags of this process and then the given ones.
func child(hostNetwork bool, flags ...string) *exec.Cmd {
	inherited := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool {
		return strings.HasPrefix(arg, "-test.testlogfile=") // without this file, go test caches no result
	})
	cmd := self(append(inherited, flags...)...)
	level := currentLevel()
	cmd.Env = append(os.Environ(), childVariable+"=1", Variable+"="+string(level))
	cmd.SysProcAttr = level.attributes(hostNetwork)
	return cmd
}

// outputOf runs a command and returns its output. It uses a file, because a process that the test leaves would keep a
// pipe open.
func outputOf(cmd *exec.Cmd) ([]byte, error) {
	file, err := os.CreateTemp("", "test-output-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	cmd.Stdout = file
	cmd.Stderr = file
	runErr := cmd.Run()
	out, err := os.ReadFile(file.Name())
	return out, errors.Join(runErr, err)
}

func runAsChild(m *testing.M, o Options) int {
	if err := errors.Join(os.Unsetenv(childVariable), prepareNamespaces()); err != nil {
		fmt.Fprintln(os.Stderr, "isolate the test:", err)
		return 1
	}
	if o.Around == nil {
		return m.Run()
	}
	return o.Around(m.Run)
}

func prepareNamespaces() error {
	level := currentLevel()
	if level == None {
		return nil
	}
	if level == Privileged {
		if err := os.MkdirAll("/run/netns", 0o755); err != nil {
			return err
		}
		if err := syscall.Mount("tmpfs", "/run/netns", "tmpfs", 0, "mode=755"); err != nil {
			return fmt.Errorf("mount /run/netns: %w", err)
		}
	}
	// A driver looks for records here, and a user cannot read the directory that a real agent has left.
	const agentDir = "/run/muster-agent"
	if _, err := os.Stat(agentDir); err == nil && level == User {
		if err := syscall.Mount("tmpfs", agentDir, "tmpfs", 0, "mode=700"); err != nil {
			return fmt.Errorf("mount %s: %w", agentDir, err)
		}
	}
	loopback, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	return netlink.LinkSetUp(loopback)
}
