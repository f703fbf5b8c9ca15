package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestPackages_RPM lists the files of the RPM packages. They are those of the Debian package, apart from a few places.
func TestPackages_RPM(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	packages := buildPackages(t, t.TempDir(), "VERSION=0.3.0-dev.7+abc", "ARCH=amd64 arm64", "FORMAT=rpm")
	const version = "0.3.0~dev.7+abc"
	order := fmt.Sprintf("%%{lua:print(rpm.vercmp(%q, %q) .. rpm.vercmp('0.3.0', %[1]q))}", version, releasedPackage)
	if out := command(t, "rpm", "--eval", order); out != "11\n" {
		t.Errorf("rpm does not order %s between the releases: %s", version, out)
	}
	for _, arch := range []string{"x86_64", "aarch64"} {
		path := filepath.Join(packages, "muster-"+version+"-1."+arch+".rpm")
		files := strings.Fields(command(t, "rpm", "--query", "--list", "--package", path))
		for _, want := range []string{
			"/usr/bin/muster", "/usr/lib/systemd/system/muster-server.service", "/usr/lib/systemd/system/muster-agent.service",
			"/usr/share/man/man1/muster.1.gz", "/usr/share/zsh/site-functions/_muster", "/usr/share/licenses/muster/LICENSE",
		} {
			if !slices.Contains(files, want) {
				t.Errorf("%s has no %s", path, want)
			}
		}
		settings := strings.Fields(command(t, "rpm", "--query", "--configfiles", "--package", path))
		want := []string{"/etc/default/muster-agent", "/etc/default/muster-server", needrestartRule}
		if !slices.Equal(settings, want) {
			t.Errorf("the configuration files of %s are %q, want %q", path, settings, want)
		}
	}
}

// TestPackages_ARM runs the program of the arm64 package, with the C library of Debian's cross compiler.
func TestPackages_ARM(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	dir := buildPackages(t, t.TempDir(), "VERSION=0.0.2", "ARCH=arm64")
	command(t, "dpkg-deb", "--extract", filepath.Join(dir, "muster_0.0.2_arm64.deb"), dir)
	program := filepath.Join(dir, "usr/bin/muster")
	out := command(t, "qemu-aarch64-static", "-L", "/usr/aarch64-linux-gnu", program, "version")
	if !strings.HasPrefix(out, "muster ") || !strings.Contains(out, "linux/arm64") {
		t.Errorf("it prints %q", out)
	}
}
