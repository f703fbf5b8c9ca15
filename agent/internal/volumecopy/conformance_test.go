package volumecopy_test

import (
	"os"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			p := newPair(t, "")
			p.from, p.Dir = from, to
			check(t, os.Mkdir(to, 0o700))
			if _, err := p.Update(t.Context(), false); err != nil {
				return err
			}
			_, err := p.Update(t.Context(), true)
			return err
		},
	})
}
