package feed

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/core/discovery"
)

// foreignBatch limits the number of foreign entries in one commit.
const foreignBatch = 500

// foreign passes entries of other clusters to the registry in batches, only the latest state of each subject.
type foreign struct {
	d   *Discovery
	due chan struct{}

	mu     sync.Mutex
	news   map[string]discovery.Foreign
	seen   map[string]bool // current foreign subjects
	synced bool            // the stream was read to its end, but not all of it is committed
	begun  bool            // the initial state was committed since the server started
}

// Put receives an entry. An entry of this cluster replaces a foreign one on the same subject.
func (f *foreign) Put(m registration.Message) {
	if m.Entry == nil {
		return
	}
	if m.Origin == f.d.origin {
		if f.has(m.Subject) {
			f.tell(discovery.Foreign{Subject: m.Subject, Reason: "this cluster has overwritten it"}, false)
		}
		return
	}
	f.tell(discovery.Foreign{Subject: m.Subject, Entry: m.Entry, Origin: m.Origin}, true)
}

// Gone receives the removal of an entry.
func (f *foreign) Gone(gone registration.Departure) {
	f.tell(discovery.Foreign{Subject: gone.Subject, Reason: string(gone.Reason)}, false)
}

func (f *foreign) has(subject string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seen[subject]
}

func (f *foreign) tell(n discovery.Foreign, there bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.news[n.Subject] = n
	if there {
		f.seen[n.Subject] = true
	} else {
		delete(f.seen, n.Subject)
	}
	controller.Wake(f.due)
}

// Synced is called when the stream has been read to its end.
func (f *foreign) Synced() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.synced = true
	controller.Wake(f.due)
}

// Lost is called when the stream cannot be followed.
func (f *foreign) Lost(err error) {
	f.mu.Lock()
	f.synced = false
	f.mu.Unlock()
	reason := err.Error()
	if !errors.Is(err, registration.ErrUnavailable) { // whose text says so itself
		reason = "the discovery feed cannot be followed: " + reason
	}
	f.d.reachability.setFollower(reason)
}

func (f *foreign) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.due:
		}
		for f.step(ctx) {
		}
	}
}

// step commits a batch of entries and reports whether more are waiting.
func (f *foreign) step(ctx context.Context) bool {
	f.mu.Lock()
	var batch []discovery.Foreign
	for subject, n := range f.news {
		if len(batch) == foreignBatch {
			break
		}
		batch = append(batch, n)
		delete(f.news, subject)
	}
	settle := len(f.news) == 0 && f.synced
	if settle && !f.begun {
		batch = append(batch, f.vanishedLocked()...)
	}
	f.mu.Unlock()
	if len(batch) > 0 {
		if err := f.d.registry.Discovery.TakeForeign(ctx, batch); err != nil {
			f.giveBack(batch)
			return delay.Sleep(ctx, time.Second)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if settle && f.synced && len(f.news) == 0 {
		f.synced, f.begun = false, true
		f.d.reachability.setFollower("")
	}
	return len(f.news) > 0
}

// vanishedLocked returns the entries that were removed while the server was down.
func (f *foreign) vanishedLocked() (gone []discovery.Foreign) {
	for _, subject := range f.d.registry.Discovery.ForeignSubjects() {
		if !f.seen[subject] {
			gone = append(gone, discovery.Foreign{Subject: subject, Reason: "it was removed while the server was down"})
		}
	}
	return gone
}

// giveBack queues the entries of a failed batch again, except those with newer updates.
func (f *foreign) giveBack(batch []discovery.Foreign) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range batch {
		if _, newer := f.news[n.Subject]; !newer {
			f.news[n.Subject] = n
		}
	}
}
