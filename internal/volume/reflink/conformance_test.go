package reflink_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
	"github.com/muster-cloud/muster/internal/volume/reflink"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	xfs := t.TempDir()
	smalldisk.MountXFS(t, xfs)
	updateTwice := func(c *reflink.Copy) error { // as a backup does: before the pause, and in it
		if _, err := c.Update(t.Context()); err != nil {
			return err
		}
		_, err := c.Update(t.Context())
		return err
	}
	for name, c := range map[string]treetest.Copier{
		"reflinks": {TempDir: xfs, Copy: func(t *testing.T, from, to string) error {
			return updateTwice(reflink.New(from, to))
		}},
		"plain": {Copy: func(t *testing.T, from, to string) error {
			return updateTwice(reflink.NewPlain(from, to, nil))
		}},
		"once": {Copy: func(t *testing.T, from, to string) error {
			return reflink.Once(t.Context(), from, to)
		}},
	} {
		c.Drops = treetest.Reasons{"nothing listens on a copy": {treetest.Sockets}}
		t.Run(name, func(t *testing.T) { treetest.Run(t, c) })
	}
}
