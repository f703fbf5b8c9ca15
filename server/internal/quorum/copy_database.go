package quorum

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/model"
)

// failedCopy is the error of an attempt that has cost another member a copy of its database.
type failedCopy struct{ error }

// copyDatabase replaces the database by that of the member that is furthest, if that one has an entry.
func (g *Group) copyDatabase(index uint64) error {
	var from Peer
	best := status{Applied: index - 1}
	for _, p := range g.Peers() {
		if p.ID == g.self.ID || p.ID.VoteOnly() {
			continue
		}
		if s, err := g.fetchStatus(g.life, p); err == nil && s.Applied > best.Applied {
			from, best = p, s
		}
	}
	switch {
	case from.ID == "":
		return errors.New("it lacks entries, and reaches no server that has them")
	case best.Format > g.Database.Format():
		return model.Errorf(model.Conflict,
			"%s has a database of a newer version: upgrade this server", from.ID.Name())
	}
	if err := g.Disk(); err != nil {
		return err
	}
	f, err := os.OpenFile(g.path("incoming.db"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	fits := func(size int64) error { return g.checkDiskSpace(2*size, 0) } // installing writes it once more
	if err := errors.Join(g.downloadFile(g.life, from, databasePath, f, fits), f.Close()); err != nil {
		return failedCopy{fmt.Errorf("copy the database of %s: %w", from.ID.Name(), err)}
	}
	if err := g.Database.Install(g.life, f.Name()); err != nil {
		return failedCopy{err}
	}
	g.Logger.Info("this server has copied the database of another", "from", from.ID.Name())
	return nil
}

func (g *Group) serveDatabase(w http.ResponseWriter, r *http.Request) {
	f, err := g.snapshotDatabase(r.Context())
	if err != nil {
		answer(w, nil, err)
		return
	}
	defer f.Close()
	streamFile(w, f)
}

const outgoing = "outgoing-*.db"

// snapshotDatabase returns a copy of the database that has no name.
func (g *Group) snapshotDatabase(ctx context.Context) (*os.File, error) {
	f, err := os.CreateTemp(g.path(), outgoing)
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	if err := g.Database.Snapshot(ctx, f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// removeCopies deletes the copies that a crash has left.
func (g *Group) removeCopies() {
	left, _ := filepath.Glob(g.path(outgoing + "*")) // the pattern is valid
	for _, path := range left {
		_ = os.Remove(path)
	}
}
