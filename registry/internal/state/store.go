package state

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Store persists the state. When Commit fails with the code UNAVAILABLE, nothing was stored. When the error wraps
// model.ErrOutcomeUnknown, the batch may have been stored. Any other error means that the database refuses the batch.
type Store interface {
	Load(ctx context.Context) (*model.State, error)
	Commit(ctx context.Context, b *model.Batch) error
	SaveLastUsed(ctx context.Context, used map[model.KeyID]time.Time) error
	ForgetAudit(ctx context.Context, before time.Time) error
	SaveLastSeen(ctx context.Context, seen map[model.NodeUID]time.Time) error
	ForgetRequests(ctx context.Context, before time.Time) error
	Compact(ctx context.Context, keep model.Retention) (floor model.Position, deleted int64, err error)
}

// Nudge tells an agent that the desired state of its node has changed.
type Nudge struct {
	UID             model.NodeUID // node
	Secure          bool          // whether the agent serves TLS
	Addr            string
	Port            int
	Instance        model.InstanceID
	DesiredRevision int64
	Incarnation     int64
}

// epochs is implemented by a Store that can begin a new epoch while it is in use.
type epochs interface {
	BeginEpoch(ctx context.Context, reason string, fork *model.ServerStart) error
}
