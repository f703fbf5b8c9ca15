package datadir

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

// CheckWritable returns an error if the database cannot be written.
func CheckWritable(dir string) error {
	if err := unix.Access(dir, unix.W_OK); err != nil {
		return fmt.Errorf("the data directory %s cannot be written: %w", dir, err)
	}
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return fmt.Errorf("cannot read the free space of the disk of %s: %w", dir, err)
	}
	if disk.Free < diskreserve.CommitMargin {
		return fmt.Errorf("the disk of %s has %d KiB left; free some space there", dir, disk.Free>>10)
	}
	return nil
}

const (
	reserveInterval = 10 * time.Second
	// logRoom is the size at which SQLite begins its write-ahead log anew.
	logRoom = 16 << 20
)

// KeepReserve holds space back until ctx ends, which the store spends when the disk is full. database is the
// name of its file in dir.
func KeepReserve(ctx context.Context, dir, database string) error {
	for pause := time.Second; delay.Sleep(ctx, pause); pause = delay.Aligned(reserveInterval) {
		diskreserve.Preallocate(filepath.Join(dir, database+"-wal"), logRoom)
		diskreserve.Fill(dir)
	}
	return nil
}
