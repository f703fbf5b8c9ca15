package quorum

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// stallFactor is the number of election timeouts after which a write counts as hanging.
const stallFactor = 2

// testDiskQuery asks a member to write to its disk before it answers with its status.
const testDiskQuery = "test-disk"

var errStalled = errors.New("its disk does not respond")

// watchDisk tests the disk of a leader until its leadership ends. It also has the members that lag behind test theirs,
// so that their status names a disk that hangs.
func (g *Group) watchDisk(r *Leadership) {
	for due := g.raft.LastIndex(); delay.Sleep(r, g.Timeout/2); due = g.raft.LastIndex() {
		for _, s := range g.memberStates() {
			lags := s.behind || s.status.Logged < due
			if lags && s.answers && s.status.Problem == "" {
				g.running.Go(func() { g.canStore(r, s.Peer) })
			}
		}
		if returned := g.testDisk(); returned != nil {
			g.Logger.Warn("the disk of the data directory does not respond")
			g.leadWhileStalled(r, returned)
		}
	}
}

// leadWhileStalled gives a leadership up as soon as the other members can continue, unless the hanging write returns
// first. Raft sends heartbeats even while its writes hang, and cannot hand over then. So the leader closes its streams,
// and the others elect a new one.
//
// If the others' disks hang too, as when all are on one storage system, they could elect nobody. The leader stays then,
// because only a leader answers queries and sends the alert.
func (g *Group) leadWhileStalled(r *Leadership, returned <-chan struct{}) {
	for !g.canOthersLead(r) {
		select {
		case <-returned:
			return
		case <-r.Done():
			return
		case <-time.After(g.Timeout / 2):
		}
	}
	g.streams.mute()
	defer g.streams.unmute()
	r.end()
	select {
	case <-returned:
	case <-g.life.Done():
	}
}

// canOthersLead reports whether the other members whose disks respond are a majority, and one of them could lead.
func (g *Group) canOthersLead(ctx context.Context) bool {
	successors := g.successors(false)
	if len(successors) == 0 {
		return false
	}
	voters := slices.DeleteFunc(g.Peers(), func(p Peer) bool { return !p.Votes })
	ctx, cancel := context.WithCancel(ctx)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	storing := make(chan ID, len(voters)) // empty for a member that cannot store
	for _, p := range voters {
		calls.Go(func() {
			if p.ID != g.self.ID && g.canStore(ctx, p) {
				storing <- p.ID
			} else {
				storing <- ""
			}
		})
	}
	votes, hasSuccessor := 0, false
	for range voters {
		id := <-storing
		if id == "" {
			continue
		}
		votes++
		hasSuccessor = hasSuccessor || slices.ContainsFunc(successors, func(s memberState) bool { return s.ID == id })
		if hasSuccessor && votes > len(voters)/2 {
			return true
		}
	}
	return false
}

// canStore asks a member to write to its disk, and reports whether that write has returned in time.
func (g *Group) canStore(ctx context.Context, p Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, stallFactor*g.Timeout)
	defer cancel()
	var s status
	return g.Call(ctx, p, statusPath+"?"+testDiskQuery, nil, &s) == nil && s.ID == p.ID && !s.Stalled
}

func (g *Group) serveStatus(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has(testDiskQuery) && !g.stalled.Load() {
		g.testDisk()
	}
	answer(w, g.status(), nil)
}

// testDisk writes to the disk, and returns nil if that ends in time. Otherwise the member counts as stalled until the
// write returns, which closes the result. Nobody waits for the write, because it may never end.
func (g *Group) testDisk() (returned <-chan struct{}) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		g.touch()
	}()
	select {
	case <-written:
		return nil
	case <-g.life.Done():
		return nil
	case <-time.After(stallFactor * g.Timeout):
	}
	g.stalled.Store(true)
	cleared := make(chan struct{})
	go func() {
		defer close(cleared)
		<-written
		g.stalled.Store(false)
	}()
	return cleared
}

// touch writes to the disk. Errors are found elsewhere: only the time counts.
func (g *Group) touch() {
	f, err := os.OpenFile(g.path("probe"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		_, _ = f.Write([]byte{'\n'})
		_ = f.Sync()
		_ = f.Close()
	}
}
