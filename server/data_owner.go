package server

import (
	"context"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/internal/backup/placedir"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/dirowner"
)

const adoptionInterval = time.Second

// keepDataOwner hands new files over until ctx ends, while root runs the server on the data of another user. The store
// does that at its end too, which a killed server does not reach.
func (s *Server) keepDataOwner(ctx context.Context) error {
	if _, isOther := dirowner.OtherUser(s.options.DataDir); !isOther {
		return nil
	}
	for {
		if err := dirowner.AdoptFiles(s.options.DataDir); err != nil {
			s.log.Warn("some files stay root's, so the server may not start as its own user", "err", err)
			return nil
		}
		if !delay.Sleep(ctx, adoptionInterval) {
			return nil
		}
	}
}

// adoptBackups hands over the backups that root has written to a destination of the user who owns the data.
func (s *Server) adoptBackups() error {
	user, isOther := dirowner.OtherUser(s.options.DataDir)
	term := s.current.Load()
	if !isOther || term == nil || s.drill {
		return nil
	}
	dir := term.backups.Destination.Describe().Place
	if owner, _ := dirowner.OtherUser(dir); !filepath.IsAbs(dir) || owner != user {
		return nil
	}
	return placedir.AdoptBackups(dir)
}
