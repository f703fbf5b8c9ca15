//go:build linux || darwin

package replay

import (
	"cmp"
	"os"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

// createCopy returns a file without a name and the bytes that it may take, or nil. It gets a quarter of the free space,
// because a server may receive the data on the same disk.
func createCopy() (*os.File, int64) {
	dir := cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") // /tmp is often in memory
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return nil, 0
	}
	f, err := os.CreateTemp(dir, "muster-transfer-")
	if err != nil {
		return nil, 0
	}
	_ = os.Remove(f.Name()) // this process has just created it
	return f, disk.Free / 4
}
