package core

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/network"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// reload replaces the state in memory by that of the database. Watchers read the changes that they missed from the log.
func (r *ControlPlane) reload(ctx context.Context) error {
	stored, err := r.Store.Load(ctx)
	if err != nil {
		return err
	}
	if err := state.CheckRows(stored.Objects, r.rowTypes()); err != nil {
		return err
	}
	at, err := r.newestAt(ctx, stored)
	if err != nil {
		return err
	}
	if err := r.Core.Commits.Load(stored, at); err != nil {
		return err
	}
	r.Network.PeerLog.Reset(r.Network.PeersTag(r.View()))
	r.Network.UpdatePaths(nil)
	r.Network.Followers().Load(r.View())
	r.Hub.Reset(stored.Epoch, stored.Head, stored.Floor)
	return r.NodeSync.SettleRestore(ctx)
}

// newestAt returns the time of the newest change, so that the time of later changes never decreases after a restart. It
// returns zero when the log no longer has the change.
func (r *ControlPlane) newestAt(ctx context.Context, s *model.State) (time.Time, error) {
	if s.Head == s.Floor {
		return time.Time{}, nil
	}
	newest, err := r.History.ChangesAfter(ctx, s.Head.Revision-1, 1)
	if err != nil || len(newest) == 0 {
		return time.Time{}, err
	}
	return newest[0].At, nil
}

// rowTypes returns the types of all rows of the shared table.
func (r *ControlPlane) rowTypes() []state.RowType {
	return slices.Concat(
		state.RowTypes(), base.RowTypes(), catalog.RowTypes(), hosts.RowTypes(), network.RowTypes(), volumes.RowTypes(),
		heartbeats.RowTypes(), r.Extension.RowTypes,
	)
}
