package server

import (
	"context"
	"errors"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha/grouprecord"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/store"
)

// Recovery describes the data of a stopped server.
type Recovery struct {
	Name string `json:"name"`
	// Entry is the last entry of the replicated log that its data has. The server with the highest has the newest data.
	Entry uint64 `json:"entry"`
	// Missing is the number of later entries that it knows to exist, and cannot apply.
	Missing uint64 `json:"missing"`
}

// Recover makes one of several servers the only one, after the majority was lost. It begins a new epoch, as a restore
// does. With plan, it changes nothing. CONFLICT: this server or another one runs, or this one has no data.
func Recover(ctx context.Context, dir string, plan bool) (r Recovery, err error) {
	m, err := quorum.Load(dir)
	switch {
	case err != nil:
		return r, err
	case !m.Joined() && !hasDatabase(dir):
		return r, nothingToRecover(dir)
	case m.Joined() && m.ID.VoteOnly():
		return r, model.Errorf(model.Conflict,
			"%s only votes and has no data: recover another server, or restore a backup", m.ID.Name())
	}
	const reason = "a server was recovered after the loss of the majority"
	db, err := store.Open(ctx, store.Options{Dir: dir, Replica: true, Restored: reason, Remains: remains()})
	if err != nil {
		return r, err
	}
	switch r.Name, r.Entry = "this server", db.Applied(); {
	case m.Joined():
		r.Name = m.ID.Name()
		r.Entry, r.Missing, err = quorum.End(dir, db)
		if r.Missing -= r.Entry; err == nil && !plan {
			err = recoverAlone(ctx, m, dir, db)
		}
	case r.Entry == 0: // otherwise only its database is left
		err = nothingToRecover(dir)
	case !plan:
		err = grouprecord.MarkReplaced(dir, grouprecord.Read(dir).Own)
	}
	if err := errors.Join(err, db.Close()); err != nil || plan {
		return r, err
	}
	return r, store.BeginEpoch(ctx, dir, reason)
}

func nothingToRecover(dir string) error {
	return model.Errorf(model.Conflict,
		"%s is not the data directory of one of several servers: there is nothing to recover; see --data-dir", dir)
}

func recoverAlone(ctx context.Context, m *quorum.Member, dir string, db *store.Store) error {
	running, err := quorum.Answering(ctx, m, dir)
	if err != nil {
		return err
	}
	if len(running) > 0 {
		return model.Errorf(model.Conflict, "other servers still run: %s. If they are a majority with this one, "+
			"just start this one. Otherwise stop them first, or there would be two clusters",
			strings.Join(running, ", "))
	}
	if err := grouprecord.MarkReplaced(dir, m.GroupID()); err != nil {
		return err
	}
	if err := quorum.Recover(ctx, dir, db); err != nil {
		return err
	}
	if layout, err := db.FeedLayout(ctx); err != nil || layout == "" {
		return err
	}
	return db.SaveFeedLayout(ctx, refillMark)
}
