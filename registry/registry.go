package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/series"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/liveness"
)

// Registry holds the state of the cluster and runs all queries and mutations. Its methods are safe for concurrent use.
type Registry struct {
	Deps
	opts          Options
	networkDigest uint64 // of opts.InstanceNetwork
	commits       *state.Committer
	beats         beats
	agentRequests agentRequests
	readers       readers
	used          uses
	refused       refusals
	outputs       outputs
	feed          feedState
	disk          diskState
	flaps         flaps
	signIns       signIns
	pulls         pulls
	stopwatches   stopwatches
	grants        grants
	volumeKey     volumeKeyCache
	tags          tags
	surveys       surveys
	histories     usageHistories
	pasts         pasts
	sweeps        chan struct{} // wakes the sweeper
	recheck       chan struct{} // wakes applyPublishPolicy
	nudges        chan Nudge

	policy    *publishPolicy   // of applyPublishPolicy
	published publishedEntries // of applyPublishPolicy

	conditionChecks conditionChecks

	// Only a result of StateAt has these.
	past    *past
	present *Registry

	start   *model.ServerStart // the start of this server; nil: the store does not record starts
	pulse   *liveness.Pulse
	silent  savedSilence
	peers   peerLog
	ignored atomic.Int64 // ignored parts of reports

	mu        sync.Mutex
	listening time.Time // with its monotonic part; zero before Listening
	// believed is the earliest time from which silence counts: the start, or the end of the last period in which no
	// heartbeat could arrive.
	believed time.Time
	braking  time.Time // since when this server has seen the brake hold; zero when it does not
}

// Open loads the state from the store. It starts no goroutines; Run does.
func Open(ctx context.Context, deps Deps, opts Options) (*Registry, error) {
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	if deps.Logger == nil {
		deps.Logger = slog.Default()
	}
	r := &Registry{Deps: deps, opts: opts.withDefaults(), sweeps: make(chan struct{}, 1), recheck: make(chan struct{}, 1), nudges: make(chan Nudge, 1024)}
	r.silent.wake = make(chan struct{}, 1)
	r.pulls.queue, r.pulls.jobs = make(chan func(context.Context), maxPulls), map[string]*pull{}
	r.tags.latest = map[string]*tagLookup{}
	r.pasts.loading = make(chan struct{}, 1)
	r.histories.of, r.histories.sampled = map[string]*series.Series{}, make(chan struct{})
	r.networkDigest = state.PeerDigest(r.opts.InstanceNetwork.String())
	r.policy = newPublishPolicy()
	r.grants.opened = time.Now()
	r.feed.asOf = r.opts.Now()
	r.pulse = liveness.NewPulse(r.opts.Liveness.Interval, r.opts.Now)
	r.commits = state.NewCommitter(state.CommitterOptions{
		Store: deps.Store, Hooks: commitHooks{r}, Logger: deps.Logger, Now: r.opts.Now,
		MaxBatch: r.opts.MaxBatch, MaxQueue: r.opts.MaxQueue, Ports: r.ports(), FreeShare: r.opts.Scheduler.FreeShare,
	})
	if err := r.reload(ctx); err != nil {
		return nil, fmt.Errorf("load the state: %w", err)
	}
	r.start = r.View().Meta().Lineage.Newest()
	for n := range r.View().Nodes() {
		r.beats.make(n.UID).owes = true
	}
	if err := r.loadBackupKey(ctx); err != nil {
		return nil, fmt.Errorf("load the key of volume backups: %w", err)
	}
	r.loadSilence()
	r.commits.Accept()
	return r, nil
}

// reload replaces the state in memory by that of the database. Watchers read the changes that they missed from the log.
func (r *Registry) reload(ctx context.Context) error {
	state, err := r.Store.Load(ctx)
	if err != nil {
		return err
	}
	at, err := r.newestAt(ctx, state)
	if err != nil {
		return err
	}
	if err := r.commits.Load(state, at); err != nil {
		return err
	}
	r.peers.reset(r.peersTag(r.View()))
	r.Hub.Reset(state.Epoch, state.Head, state.Floor)
	return r.settleRestore(ctx)
}

// newestAt returns the time of the newest change, so that the time of later changes never decreases after a restart. It
// returns zero when the log no longer has the change.
func (r *Registry) newestAt(ctx context.Context, s *model.State) (time.Time, error) {
	if s.Head == s.Floor {
		return time.Time{}, nil
	}
	newest, err := r.History.ChangesAfter(ctx, s.Head.Revision-1, 1)
	if err != nil || len(newest) == 0 {
		return time.Time{}, err
	}
	return newest[0].At, nil
}

// View returns a snapshot of the committed state.
func (r *Registry) View() View { return r.commits.Snapshot() }

// Ready returns nil if mutations are accepted, otherwise the reason why not.
func (r *Registry) Ready() error { return r.commits.Ready() }

// Listening records that agents can reach the server from now on. Silence and the start-up grace count from this time.
func (r *Registry) Listening() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listening.IsZero() {
		r.listening = time.Now()
		r.believed = r.listening
	}
}

// Run commits mutations and does all background work until ctx ends. It then completes the commit in progress and
// stores when nodes and keys were last seen.
func (r *Registry) Run(ctx context.Context) error {
	group, gctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.commits.Run(gctx) })
	group.Go(func() error { return r.sweep(gctx) })
	group.Go(func() error { return r.listen(gctx) })
	group.Go(func() error { return r.endSilences(gctx) })
	group.Go(func() error { return r.collectGarbage(gctx) })
	group.Go(func() error { return r.writeRefusals(gctx) })
	group.Go(func() error { return r.applyPublishPolicy(gctx) })
	group.Go(func() error { return r.reconcileApps(gctx) })
	group.Go(func() error { return r.tendVolumes(gctx) })
	group.Go(func() error { return r.watchDisk(gctx) })
	group.Go(func() error { return r.runPulls(gctx) })
	group.Go(func() error { return r.sampleUsage(gctx) })
	for range nudgers {
		group.Go(func() error { return r.nudge(gctx) })
	}
	err := group.Wait()
	flush, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	r.flushLastRefusals(flush)
	if err := r.endSilencesOnce(); err != nil { // the last commit may have been a sign of life
		r.Logger.Debug("after a restart within seconds the server would consider live nodes silent", "err", err)
	}
	return errors.Join(err, r.flushLastSeen(flush), r.flushLastUsed(flush))
}

// mutate runs a mutation as the context's principal and returns its revision.
func (r *Registry) mutate(ctx context.Context, m Mutation) (int64, error) {
	p := model.PrincipalOf(ctx)
	return r.commits.Submit(ctx, p.Actor(), r.admitting(p, r.audited(p, m)))
}

// admitting runs m only if the caller's key is still valid at the commit, so no change of a key follows its revocation.
func (r *Registry) admitting(p model.Principal, m Mutation) Mutation {
	return func(v View, w *Writes) error {
		if !r.admitted(v, p) {
			return model.Errorf(model.Unauthenticated,
				"%s was revoked or expired during the request: nothing was changed", p.Name)
		}
		return m(v, w)
	}
}

// observed runs a mutation with the observations of a node's agent.
func (r *Registry) observed(ctx context.Context, node model.NodeID, m Mutation) (int64, error) {
	p := model.PrincipalOf(ctx)
	return r.commits.Submit(ctx,
		model.Actor{Name: "node " + string(node), Key: p.Key, Addr: p.Addr}, r.admitting(p, m))
}

// itself is the actor of the registry's own changes.
var itself = model.Actor{Name: "muster"}

// system runs a mutation of the registry itself.
func (r *Registry) system(ctx context.Context, m Mutation) error {
	_, err := r.commits.Submit(ctx, itself, m)
	return err
}

// nudgers is the number of agents that are called in parallel.
const nudgers = 4

func (r *Registry) nudge(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case n := <-r.nudges:
			if err := r.Agents.Nudge(ctx, n); err != nil {
				r.Logger.Debug("nudge failed; the next heartbeat informs the agent", "instance", n.Instance, "err", err)
			}
		}
	}
}
