package restic

import (
	"context"
	"fmt"
	"io"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

// LacksRoom reports whether the disk of a directory is too full to restore files of a size in bytes.
func LacksRoom(dir string, size int64) bool {
	room, err := diskreserve.Room(dir)
	return err == nil && room < size+diskreserve.RestoreMargin
}

// Read reads and verifies all files of a snapshot without storing them.
func (s *Session) Read(ctx context.Context, volume, id string) error {
	args := []string{"dump", "--no-lock", id, "/"}
	if err := s.run(ctx, run{volume: volume, args: args, out: io.Discard}); err != nil {
		return fmt.Errorf("backup %s of %s cannot be restored: %w", id, volume, err)
	}
	return nil
}
