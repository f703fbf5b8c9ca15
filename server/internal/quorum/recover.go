package quorum

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// FormerDir is the name of Dir after a recovery.
const FormerDir = Dir + ".before-recovery"

// Answering returns the other members that run, as seen from a member that is stopped.
func Answering(ctx context.Context, m *Member, dataDir string) (names []string, err error) {
	g := &Group{Options: Options{Timeout: DefaultTimeout}}
	if err := g.openTLS(m.Keys); err != nil {
		return nil, err
	}
	defer g.keys.Load().transport.CloseIdleConnections()
	peers, err := lastPeers(m, dataDir)
	for _, p := range peers {
		if p.ID == m.ID {
			continue
		}
		if _, err := g.fetchStatus(ctx, p); err == nil || errors.Is(err, errKeyRetired) {
			names = append(names, p.ID.Name())
		}
	}
	return names, err
}

// lastPeers returns the newest members that the log or a snapshot has.
func lastPeers(m *Member, dataDir string) (peers []Peer, err error) {
	log, err := openLog(filepath.Join(dataDir, Dir, logFile))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, log.close()) }()
	var row logRow
	err = log.db.Where("type = ?", raft.LogConfiguration).Order("position DESC").Limit(1).Find(&row).Error
	if err != nil {
		return nil, err
	}
	if row.Position > 0 {
		return peersOf(raft.DecodeConfiguration(row.Data)), nil
	}
	snapshots, err := raft.NewFileSnapshotStore(filepath.Join(dataDir, Dir), 2, nil)
	if err != nil {
		return nil, err
	}
	all, err := snapshots.List()
	if len(all) == 0 {
		return m.Peers, err
	}
	return peersOf(all[0].Configuration), nil
}

// End returns the last entry that Recover would apply to the database of a stopped member, and the last one in its log.
// They differ if the member was still to copy a database.
func End(dataDir string, db Database) (reached, logged uint64, err error) {
	log, err := openLog(filepath.Join(dataDir, Dir, logFile))
	if err != nil {
		return 0, 0, err
	}
	first, errFirst := log.FirstIndex()
	last, errLast := log.LastIndex()
	if reached = db.Applied(); reached > 0 && first <= reached+1 {
		reached = max(reached, last)
	}
	return reached, max(reached, last), errors.Join(errFirst, errLast, log.close())
}

// Recover applies the whole log of a stopped member, and ends its membership. Entries that this member does not know
// to be committed are applied too, because the leader may have acknowledged them.
func Recover(ctx context.Context, dataDir string, db Database) (err error) {
	log, err := openLog(filepath.Join(dataDir, Dir, logFile))
	if err != nil {
		return err
	}
	if err := errors.Join(replay(ctx, log, db), log.close()); err != nil {
		return fmt.Errorf("apply the replicated log: %w", err)
	}
	former := filepath.Join(dataDir, FormerDir)
	if err := os.RemoveAll(former); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(dataDir, Dir), former); err != nil {
		return err
	}
	return replace.SyncDir(dataDir)
}

func replay(ctx context.Context, log *logStore, db Database) error {
	if db.Applied() == 0 {
		return model.Errorf(model.Conflict, "this server has not copied the database yet: recover another one")
	}
	for index := db.Applied() + 1; ; index++ {
		var l raft.Log
		err := log.GetLog(index, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			return nil
		}
		if err == nil && l.Type == raft.LogCommand {
			_, err = db.Apply(ctx, index, l.Data)
		}
		if err != nil {
			return err
		}
	}
}
