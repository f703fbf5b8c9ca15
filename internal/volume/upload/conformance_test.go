package upload_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/treetest"
	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
)

func TestTreeConformance_Directory(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			d, err := upload.Scan(from)
			if err != nil {
				return err
			}
			var packed bytes.Buffer
			succeed(t, d.Pack(&packed), os.Mkdir(to, 0o755))
			_, err = archive.Unpack(t.Context(), to, &packed, archive.Limits{})
			return err
		},
		Drops: treetest.Reasons{
			"each checkout of the same files has the same checksum": {
				treetest.Owners, treetest.Modes, treetest.SetID, treetest.Top, treetest.Holes,
				treetest.LinkedSymlinks, treetest.Times, treetest.Nanoseconds, treetest.EarlyTimes,
				treetest.LateTimes, treetest.ACLs, treetest.Capabilities, treetest.Attributes,
				treetest.OddAttributes, treetest.LinkAttributes, treetest.OpaqueDirs,
			},
			"the command names what it skips": {
				treetest.Pipes, treetest.Sockets, treetest.Devices, treetest.Whiteouts,
			},
		},
		Refuses: treetest.Reasons{
			"an upload is self-contained": {
				treetest.AbsoluteLinks, treetest.OutwardLinks,
			},
		},
	})
}

func TestTreeConformance_Mount(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "mkfs.xfs")
	treetest.Run(t, treetest.Copier{
		Copy: func(t *testing.T, from, to string) error {
			m, err := upload.ScanMount(from)
			if err != nil {
				return err
			}
			var packed bytes.Buffer
			dir, key := t.TempDir(), upload.MountKey("key")
			uploads, err := upload.Open(upload.Options{Dir: dir})
			succeed(t, err, m.Pack(&packed))
			checksum, _, err := uploads.PutMount(t.Context(), key, &packed, m.Size, nil)
			if err != nil {
				return err
			}
			return upload.UnpackMount(t.Context(), filepath.Join(dir, key.ID(checksum)), to, model.FileMount{})
		},
		Drops: treetest.Reasons{
			"only content, owners and modes cause a new release": {
				treetest.Top, treetest.Holes, treetest.HardLinks, treetest.LinkedSymlinks, treetest.Times,
				treetest.Nanoseconds, treetest.EarlyTimes, treetest.LateTimes, treetest.ACLs, treetest.Capabilities,
				treetest.Attributes, treetest.OddAttributes, treetest.LinkAttributes, treetest.OpaqueDirs,
			},
			"the command names what it skips": {
				treetest.Pipes, treetest.Sockets, treetest.Devices, treetest.Whiteouts,
			},
		},
		Refuses: treetest.Reasons{
			"the target would be another file in the instance": {treetest.OutwardLinks},
		},
	})
}
