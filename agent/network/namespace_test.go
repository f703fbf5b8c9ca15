package network_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"testing"

	"github.com/muster-cloud/muster/agent/network"
)

// The first `ip netns add` on a machine mounts /run/netns over itself, which covers the mounts of earlier instances.
func TestNetwork_RemovesANamespaceFromBeforeIPNetns(t *testing.T) {
	const fresh = "MUSTER_TEST_FRESH_RUN"
	if os.Getenv(fresh) == "" {
		again := exec.Command("unshare", "--mount", "sh", "-ec", `mount -t tmpfs run /run; exec "$@"`, "sh",
			os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), fresh+"=1")
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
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
