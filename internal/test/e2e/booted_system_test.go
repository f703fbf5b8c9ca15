package e2e_test

import (
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/checkout"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestBootedSystem does what the owner of a real Debian does.
func TestBootedSystem(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", "ssh")
	c := checkout.NewShared(t)
	archive, err := filepath.EvalSymlinks(debianLink)
	check(t, err)
	script, err := filepath.Abs("testdata/booted_system.sh")
	check(t, err)
	c.StartDev("", "--cpus 8")
	c.Run("bash " + script + " " + archive)
}
