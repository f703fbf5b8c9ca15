package archive_test

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			var packed, canonical bytes.Buffer
			if _, err := archive.Pack(t.Context(), &packed, from); err != nil {
				return err
			}
			_, err := archive.Canonical(t.Context(), &canonical, &packed, archive.Limits{})
			if err := errors.Join(err, os.Mkdir(to, 0o755)); err != nil {
				return err
			}
			_, err = archive.Unpack(t.Context(), to, &canonical, archive.Limits{})
			return err
		},
		Drops: treetest.Reasons{
			"the canonical form, which gives an image its digest, lacks them": {
				treetest.Nanoseconds, treetest.EarlyTimes, treetest.Top, treetest.LinkedSymlinks,
				treetest.LinkAttributes, treetest.Holes,
			},
			"instances create their own": {
				treetest.Pipes, treetest.Sockets, treetest.Devices,
			},
			"an image is itself a layer of overlayfs": {treetest.Whiteouts, treetest.OpaqueDirs},
		},
		Refuses: treetest.Reasons{
			"an image is self-contained":        {treetest.OutwardLinks},
			"the canonical form has no escapes": {treetest.OddAttributes},
		},
	})
}
