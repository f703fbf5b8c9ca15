package diskreserve

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

func freeAndMargin(path string) (free, margin int64, err error) {
	disk, err := Measure(path)
	if err != nil {
		return 0, 0, fmt.Errorf("read the free space of %s: %w", path, err)
	}
	return disk.Free, Margin(disk.Size), nil
}

// Room returns the bytes that backups and copies may write into an existing directory before its disk counts as full.
func Room(dir string) (int64, error) {
	free, margin, err := freeAndMargin(dir)
	return max(free-margin, 0), err
}

// CheckRoom returns LIMIT, which is also ENOSPC, if bytes exceed the Room of a directory. A disk whose size is unknown,
// as with some network file systems, passes.
func CheckRoom(dir string, bytes int64) error {
	free, margin, err := freeAndMargin(dir)
	if err != nil || margin == 0 || free-bytes >= margin {
		return err
	}
	const mib = 1 << 20
	return model.Errorf(model.Limit, "%w: the disk of %s has %d MiB free, %d MiB are needed, and %d MiB have to stay "+
		"free: free disk space there, or enlarge the disk",
		unix.ENOSPC, dir, free/mib, (bytes+mib-1)/mib, (margin+mib-1)/mib)
}

// CheckInodes returns LIMIT, which is also ENOSPC, if further files would leave a disk less than its InodeMargin. A
// file system without a fixed number of inodes, such as Btrfs, passes.
func CheckInodes(disk Space, files int64) error {
	margin := InodeMargin(disk.Inodes)
	if disk.Inodes == 0 || files <= 0 || disk.FreeInodes >= uint64(files)+margin {
		return nil
	}
	return model.Errorf(model.Limit, "%w: the disk has %d inodes free, and needs at least %d with its reserve: "+
		"delete files there, or enlarge the disk", unix.ENOSPC, disk.FreeInodes, uint64(files)+margin)
}

// WhileInodesLast calls write, and cancels it with the error of CheckInodes once the disk of dir is down to its margin.
func WhileInodesLast(ctx context.Context, dir string, write func(context.Context) error) error {
	const interval = 20 * time.Millisecond
	ctx, cancel := context.WithCancel(ctx)
	var lack error
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		for lack == nil && delay.Sleep(ctx, interval) {
			disk, err := Measure(dir)
			if err == nil {
				lack = CheckInodes(disk, 1)
			}
		}
	})
	err := write(ctx)
	cancel()
	watching.Wait()
	if err != nil && lack != nil {
		return lack
	}
	return err
}
