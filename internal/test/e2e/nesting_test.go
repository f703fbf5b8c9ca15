package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/program"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestNesting_Docker runs Docker in an instance on Debian 13, whose systemd-nspawn leaves no complete sysfs. The host has
// no route out. `make test-v2` runs the same script on cgroup v2.
func TestNesting_Docker(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap")
	binary, err := program.Path()
	check(t, err)
	scripts, err := filepath.Abs("../../build/v2")
	check(t, err)
	build := exec.Command(scripts + "/docker.sh")
	build.Stderr = os.Stderr
	root, err := build.Output()
	check(t, err)
	h := testhost.Boot(t, testhost.Options{
		Release:  "trixie",
		Packages: []string{"curl"},
		Binds:    map[string]string{"/opt/muster": binary, "/opt/v2": scripts, "/opt/docker": strings.TrimSpace(string(root))},
	})
	t.Log(h.Run(t, "systemd-run", "--quiet", "--wait", "--pipe", "--setenv=MUSTER=/opt/muster",
		"--setenv=DOCKER=/opt/docker", "/opt/v2/nesting.sh"))
}
