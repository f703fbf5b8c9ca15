package network_test

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/agent/network"
)

// The first `ip netns add` on a machine mounts /run/netns over itself, which covers the mounts of earlier instances.
func TestNetwork_RemovesANamespaceFromBeforeIPNetns(t *testing.T) {
	// A fresh machine has no /run/netns. The mount ends with the test's namespace.
	if err := syscall.Mount("run", "/run", "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	n, prefix := open(t)
	add(t, n, prefix+"-a", "10.99.7.2/24")
	run(t, "ip", "netns", "add", "other")
	if err := n.Delete(prefix + "-a"); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(network.Namespace(prefix + "-a")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the namespace is still there: %v", err)
	}
	run(t, "ip", "netns", "exec", "other", "true")
}
