package filecopy_test

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/filecopy"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
)

func TestTreeConformance(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			source := filecopy.Source{Path: from, Name: "tree"}
			destination := filecopy.Destination{Dir: filepath.Dir(to), Source: "tree", Name: filepath.Base(to)}
			ignore := func(string) {}
			return filecopy.Pipe(
				func(w io.Writer) error { return filecopy.Pack(w, source, ignore) },
				func(r io.Reader) error { return filecopy.Unpack(r, destination, ignore) },
			)
		},
		Drops: treetest.Reasons{
			"the files belong to the receiver, and bring no privileges": {
				treetest.Owners, treetest.SetID, treetest.Top, treetest.ACLs, treetest.Capabilities,
				treetest.Attributes, treetest.OddAttributes, treetest.LinkAttributes, treetest.OpaqueDirs,
			},
			"it sends plain files, which any tar in an instance can write": {
				treetest.Nanoseconds, treetest.Holes, treetest.HardLinks, treetest.LinkedSymlinks,
			},
			"the command names what it skips": {
				treetest.Pipes, treetest.Sockets, treetest.Devices, treetest.Whiteouts,
			},
		},
	})
}
