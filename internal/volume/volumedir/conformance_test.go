package volumedir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
)

func TestTreeConformance_KeptFiles(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			r := volumedir.Refill{Path: from, Job: "1", Kept: to, Scratch: to + ".part"}
			if err := os.MkdirAll(filepath.Join(r.Stage(), filepath.Base(from)), 0o700); err != nil {
				return err
			}
			return r.Finish(t.Context(), "vol-0123456789abcdef")
		},
	})
}
