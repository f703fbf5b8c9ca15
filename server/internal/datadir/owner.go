package datadir

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/internal/backup/placedir"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/dirowner"
)

const adoptionInterval = time.Second

// KeepOwner hands new files over until ctx ends, while root runs the server on the data of another user. The store
// does that at its end too, which a killed server does not reach.
func KeepOwner(ctx context.Context, dir string, log *slog.Logger) error {
	if _, isOther := dirowner.OtherUser(dir); !isOther {
		return nil
	}
	for {
		if err := dirowner.AdoptFiles(dir); err != nil {
			log.Warn("some files stay root's, so the server may not start as its own user", "err", err)
			return nil
		}
		if !delay.Sleep(ctx, adoptionInterval) {
			return nil
		}
	}
}

// AdoptBackups hands over the backups that root has written to a destination of the user who owns the data.
func AdoptBackups(dir, destination string) error {
	user, isOther := dirowner.OtherUser(dir)
	if !isOther || !filepath.IsAbs(destination) {
		return nil
	}
	if owner, _ := dirowner.OtherUser(destination); owner != user {
		return nil
	}
	return placedir.AdoptBackups(destination)
}
