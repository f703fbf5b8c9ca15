package traffic

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const (
	// keptUpdates is the number of updates that a follower may fall behind. After more, it gets a snapshot.
	keptUpdates = 256
	// Each update costs a write to every node, so a large cluster gets fewer and larger ones while changes continue.
	// The longest gap is shorter than the default drain.
	gapPerHundredNodes, longestGap = 20 * time.Millisecond, 400 * time.Millisecond
)

// stream has the directory and its newest updates. Each is encoded once for all followers, which have no queues.
type stream struct {
	nodes atomic.Int64 // the number of agents that follow

	mu        sync.Mutex
	directory directory.Directory
	version   int    // the number of updates so far
	mark      string // of this version
	recent    [keptUpdates]*document
	snapshot  *document     // of this version; nil: no follower has needed it
	changed   chan struct{} // closed at the next update
	updatedAt time.Time
}

type document struct {
	update  *directory.Update
	encoded func() []byte
	digest  func() string
}

func newDocument(u *directory.Update) *document {
	d := &document{update: u, encoded: sync.OnceValue(u.Encode)}
	d.digest = sync.OnceValue(func() string {
		records := *u
		records.Mark = ""
		return directory.Digest(records.Encode())
	})
	return d
}

func freesAddresses(u *directory.Update) bool { return len(u.GoneApps)+len(u.GoneMembers) > 0 }

// publish sends an update. If it frees addresses or ports, nodes get its mark to confirm.
func (s *stream) publish(u *directory.Update, mark string, frees bool) {
	if u.Len() == 0 && !frees {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark = mark
	if frees {
		u.Mark = mark
	}
	s.directory.Apply(u)
	s.recent[s.version%keptUpdates] = newDocument(u)
	s.version++
	s.updatedAt = time.Now()
	s.snapshot = nil
	close(s.changed)
	s.changed = make(chan struct{})
}

// untilNextUpdate returns the time for which changes are still collected.
func (s *stream) untilNextUpdate() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	gap := min(time.Duration(s.nodes.Load()/100)*gapPerHundredNodes, longestGap)
	return max(0, gap-time.Since(s.updatedAt))
}

// after returns the document for a follower at a version, and its version afterwards. If the follower is up to date, it
// returns no document, but a channel to wait on.
func (s *stream) after(version int) (*document, int, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case version == s.version:
		return nil, version, s.changed
	case version > 0 && s.version-version <= keptUpdates:
		return s.recent[version%keptUpdates], version + 1, nil
	case s.snapshot == nil:
		u := s.directory.Snapshot()
		u.Mark = s.mark
		s.snapshot = newDocument(u)
	}
	return s.snapshot, s.version, nil
}

func (s *stream) follow(ctx context.Context, yield func(*document) error) error {
	for version := 0; ctx.Err() == nil; {
		d, next, changed := s.after(version)
		version = next
		if d == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		} else if err := yield(d); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Follow passes a complete update and then each change to apply, until ctx ends. Updates must not be modified.
func (r *Area) Follow(ctx context.Context, apply func(*directory.Update)) {
	_ = r.stream.follow(ctx, func(d *document) error { // fails only with ctx
		apply(d.update)
		return nil
	})
}

// ServeNode is Follow for an agent, with encoded updates in parts. known is the digest of the agent's copy; if that is
// up to date, it gets no records at first. UNKNOWN_NODE: the agent must register again; SUPERSEDED: it must stop.
func (r *Area) ServeNode(
	ctx context.Context, uid model.NodeUID, incarnation int64, known string, yield func(*model.DirectoryPart) error,
) error {
	r.stream.nodes.Add(1)
	defer r.stream.nodes.Add(-1)
	return r.stream.follow(ctx, func(d *document) error {
		n, err := r.core.CallingNode(ctx, r.core.View(), uid, incarnation)
		if err != nil {
			return err
		}
		upToDate := known != "" && known == d.digest()
		known = ""
		if upToDate {
			if !slices.Contains(n.Features, model.FeatureDirectoryReports) {
				return nil
			}
			d = newDocument(&directory.Update{Mark: d.update.Mark})
		}
		return base.SendParts(d.encoded(), yield)
	})
}

// Report records that a node has stored and applied the update with a mark, and returns the present revision. Its
// errors are those of ServeNode.
func (r *Area) Report(ctx context.Context, uid model.NodeUID, incarnation int64, mark string) (int64, error) {
	v := r.core.View()
	if _, err := r.core.CallingNode(ctx, v, uid, incarnation); err != nil {
		return 0, err
	}
	r.network.Followers().Report(uid, mark)
	return v.Head().Revision, nil
}
