package mounts_test

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// TestResolve_AgreesWithTheKernel resolves random paths in random trees of directories and links.
func TestResolve_AgreesWithTheKernel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(names ...string) string {
		parts := make([]string, 1+random.IntN(3))
		for i := range parts {
			parts[i] = names[random.IntN(len(names))]
		}
		return strings.Join(parts, "/")
	}
	compared := 0
	for range 40 {
		n := newNode(t, "mkdir -p a/a/a a/b b/a", "v:/a")
		for _, dir := range []string{"/", "/a/", "/a/a/", "/b/"} {
			n.check(os.Symlink(draw("a", "b", "l", "..", ".", "/a"), n.record.Root+dir+"l"))
		}
		for range 20 {
			at := "/" + draw("a", "b", "l", "l")
			found, err := machine.Rootfs(n.record.Root).Locate(at)
			if err != nil {
				continue
			}
			real, err := os.Readlink(machine.DescriptorPath(int(found.Fd())))
			n.check(err)
			n.check(found.Close())
			_, end, _ := strings.Cut(real, "/machines/a/root")
			n.record.Binds[0].At = at + "/new"
			n.want("v:" + end + "/new")
			compared++
		}
	}
	if compared < 200 {
		t.Errorf("only %d paths exist", compared)
	}
}
