package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/checkout"
)

// TestManual_Instances runs the guide of instances in the cluster of `make run`. So no name in the guide may be that of
// an example in that cluster, or the guide's commands would be ambiguous.
func TestManual_Instances(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/instances.md")
	check(t, err)
	c := checkout.New(t)
	c.Run("make run")
	check(t, os.Mkdir(filepath.Join(c.Dir, "site"), 0o755))
	check(t, os.WriteFile(filepath.Join(c.Dir, "site/index.html"), []byte("uploaded"), 0o644))

	c.RunBlocks(string(guide))

	c.AwaitText("muster registration query --service homepage", "REGISTERED")
}
