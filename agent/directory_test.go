package agent_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
)

// directoryCloud streams what a test sends. Nil ends the connection.
type directoryCloud struct {
	*cloud
	updates chan *directory.Update
}

func (c directoryCloud) FollowDirectory(ctx context.Context, _ model.NodeUID, _ int64, _ string, each func([]byte) error) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case u := <-c.updates:
			if u == nil || each(u.Encode()) != nil {
				return model.Errorf(model.Unavailable, "the connection was lost")
			}
		}
	}
}

// directoryRouter records its updates.
type directoryRouter struct {
	router
	lock     sync.Mutex
	got      []string
	failures int
}

func (r *directoryRouter) ApplyDirectory(_ context.Context, _ string, u *directory.Update) error {
	r.lock.Lock()
	defer r.lock.Unlock()
	if r.failures > 0 {
		r.failures--
		return errors.New("no buffer space")
	}
	r.got = append(r.got, fmt.Sprintf("complete %t +%d -%d", u.Complete, len(u.Members), len(u.GoneMembers)))
	return nil
}

func (r *directoryRouter) wantUpdates(t *testing.T, want ...string) {
	t.Helper()
	pass(5 * time.Second)
	r.lock.Lock()
	defer r.lock.Unlock()
	if !slices.Equal(r.got, want) {
		t.Errorf("the updates are %q, want %q", r.got, want)
	}
	r.got = nil
}

func membersUpdate(complete bool, machines ...string) *directory.Update {
	u := &directory.Update{Complete: complete}
	for _, name := range machines {
		u.Members = append(u.Members, &directory.Member{ID: name, Machine: name, Address: netip.MustParseAddr("10.213.0.2")})
	}
	return u
}

func (w *world) withDirectory() (chan<- *directory.Update, *directoryRouter) {
	updates, r := make(chan *directory.Update), &directoryRouter{}
	w.registry = directoryCloud{w.cloud, updates}
	w.router = r
	return updates, r
}

// After a reconnection the router receives only the changes to the directory, but after its own failure or a reboot
// without the server it receives the whole directory.
func TestDirectory_OutlivesConnectionsFailuresAndBoots(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		updates, r := w.withDirectory()
		a := w.start()
		r.wantUpdates(t)
		updates <- membersUpdate(true, "a", "b")
		updates <- membersUpdate(false, "c")
		r.wantUpdates(t, "complete true +2 -0", "complete false +1 -0")
		updates <- nil
		updates <- membersUpdate(true, "b", "c", "d")
		r.wantUpdates(t, "complete false +1 -1")
		r.failures = 2
		updates <- membersUpdate(false, "e")
		r.wantUpdates(t, "complete true +4 -0")
		w.bootAlone(a)
		r.wantUpdates(t, "complete true +4 -0")
	})
}

// An instance of a project starts as soon as the directory lists it, or after a few seconds if no record arrives.
func TestDirectory_ALaunchWaitsBrieflyForItsRecord(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		updates, _ := w.withDirectory()
		known, unknown := w.cloud.launch(), w.cloud.launch()
		w.cloud.instances[known].Project = "shop"
		w.cloud.instances[unknown].Project = "shop"
		record := membersUpdate(true, w.cloud.instances[known].Machine)
		w.start()
		pass(time.Second)
		w.wantRunning()
		updates <- record
		pass(time.Second)
		w.wantRunning(known)
		pass(5 * time.Second)
		w.wantRunning(known, unknown)
	})
}

// confirmingCloud collects the marks that a node reports.
type confirmingCloud struct {
	directoryCloud
	marks chan string
}

func (c confirmingCloud) ReportDirectory(_ context.Context, _ model.NodeUID, _ int64, mark string) error {
	c.marks <- mark
	return nil
}

// The node confirms a directory update exactly once, and not while its router refuses the update.
func TestDirectory_IsConfirmedOnlyOnceApplied(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		c := confirmingCloud{directoryCloud{w.cloud, make(chan *directory.Update)}, make(chan string, 100)}
		w.registry, w.router = c, &directoryRouter{failures: 10}
		w.start()
		c.updates <- &directory.Update{Complete: true, Mark: "first"}
		pass(5 * time.Second)
		if len(c.marks) > 0 {
			t.Fatal("the node confirms an update that its router has refused")
		}
		pass(time.Minute)
		if len(c.marks) != 1 || <-c.marks != "first" {
			t.Error("the node has not confirmed the update exactly once")
		}
	})
}
