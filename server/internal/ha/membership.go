package ha

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// LookEvery is the interval at which a server looks at the other servers.
const LookEvery = 250 * time.Millisecond

// Membership holds the group of a server. A single server has none, and enters one when the first other server joins
// it. The methods are safe for concurrent use.
type Membership struct {
	group   atomic.Pointer[quorum.Group]
	entered chan struct{} // closed when group is set
}

// NewMembership returns the membership of a single server.
func NewMembership() *Membership { return &Membership{entered: make(chan struct{})} }

// Group returns nil while the server is the only one.
func (m *Membership) Group() *quorum.Group { return m.group.Load() }

// Enter makes the server one of several. It can be called once.
func (m *Membership) Enter(g *quorum.Group) {
	m.group.Store(g)
	close(m.entered)
}

// Await waits until the server is one of several, and returns false if the context ends first.
func (m *Membership) Await(ctx context.Context) bool {
	select {
	case <-m.entered:
		return true
	case <-ctx.Done():
		return false
	}
}

// Others returns all other servers, also those that only vote.
func (m *Membership) Others() []quorum.Peer {
	g := m.Group()
	if g == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(g.Peers()), func(p quorum.Peer) bool { return p.ID == g.Self().ID })
}

// WatchOthers calls changed with HOST:PORT of the other servers that answer clients, at once and after each change,
// until ctx ends.
func (m *Membership) WatchOthers(ctx context.Context, changed func(addresses []string)) {
	last := m.otherAddresses()
	changed(last)
	m.Await(ctx)
	for running := true; running; {
		running = delay.Sleep(ctx, LookEvery)
		if now := m.otherAddresses(); !slices.Equal(now, last) {
			last = now
			changed(now)
		}
	}
}

func (m *Membership) otherAddresses() (addresses []string) {
	for _, p := range m.Others() {
		if !p.ID.VoteOnly() {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}

// OtherLeader returns the leader if it is another server that can answer, and a context that ends with it.
func OtherLeader(g *quorum.Group) (quorum.Peer, context.Context, bool) {
	leader, contact := g.Leader()
	return leader, contact, leader.ID != "" && leader.ID != g.Self().ID && !leader.ID.VoteOnly()
}
