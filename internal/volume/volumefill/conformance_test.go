package volumefill_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			s := newSite(t, "")
			s.check(os.Rename(from, "src"))
			plan, err := s.prepare()
			if err != nil {
				return err
			}
			s.check(plan.Upload(t.Context(), s))
			s.expect(s.apply(plan), "[]")
			return os.Rename(filepath.Join("volume", volumefill.Subpath), to)
		},
		Drops: treetest.Reasons{
			"the source is a local directory, and the plan names what it skips": {
				treetest.Pipes, treetest.Sockets, treetest.Devices, treetest.Whiteouts,
			},
			"the manifest has only the target of a link": {
				treetest.LinkedSymlinks, treetest.LinkAttributes,
			},
		},
		Refuses: treetest.Reasons{
			"the manifest is JSON": {treetest.BinaryNames},
		},
	})
}
