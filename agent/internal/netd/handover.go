package netd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/directory"
)

// takeOver gets the state from a running net, or else from the journal, and listens in its place.
func (p *process) takeOver(ctx context.Context) (*net.UnixListener, error) {
	// Of two that start together, the second succeeds the first.
	if err := unix.Flock(int(p.dir.Fd()), unix.LOCK_EX); err != nil {
		return nil, fmt.Errorf("lock %s: %w", p.dir.Name(), err)
	}
	defer func() { _ = unix.Flock(int(p.dir.Fd()), unix.LOCK_UN) }()
	temporary := pathIn(p.dir, socketFile+".new")
	_ = os.Remove(temporary) // left by a crash
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: temporary})
	if err != nil {
		return nil, fmt.Errorf("create a socket in %s: %w", p.dir.Name(), err)
	}
	listener.SetUnlinkOnClose(false)
	predecessor, _ := dial(p.dir.Name()) // nil: none runs
	if predecessor == nil {
		p.restoreJournal(ctx)
	} else {
		defer predecessor.Close()
		err = p.receiveState(ctx, predecessor)
	}
	if err == nil {
		err = os.Rename(temporary, pathIn(p.dir, socketFile))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("take over from the previous net: %w", err), listener.Close())
	}
	if predecessor != nil {
		_ = predecessor.send(response{}) // for Done; it may have ended already
	}
	return listener, nil
}

// receiveState applies the requests of a predecessor, and responds to all but Done.
func (p *process) receiveState(ctx context.Context, predecessor *link) error {
	var message any = request{HandOver: true}
	for {
		_ = predecessor.SetDeadline(time.Now().Add(callTimeout))
		if err := predecessor.send(message); err != nil {
			return err
		}
		var r request
		files, err := predecessor.receive(&r)
		if err != nil || r.Done {
			return err
		}
		if err := p.apply(ctx, r, files); err != nil {
			return err
		}
		message = response{}
	}
}

// handOver sends the state to a successor and ends this process. If the successor fails, this process continues.
func (p *process) handOver(ctx context.Context, successor *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	for _, r := range append(p.snapshot(), request{Done: true}) {
		if _, err := successor.call(r); err != nil {
			p.log.Warn("a new net did not take over; this one continues", "err", err)
			return
		}
	}
	p.end()
}

// snapshot returns requests that lead to the present state. Instances come after what their answers need.
func (p *process) snapshot() []request {
	all := []request{{Sources: &p.sources}, {Update: p.names.Snapshot()}}
	for _, a := range p.attached {
		all = append(all, request{Attach: &a.Instance, files: a.files()})
	}
	for name, f := range p.kept {
		all = append(all, request{Keep: name, files: []syscall.Conn{f}})
	}
	return all
}

// restoreJournal serves the instances of a net that has crashed.
func (p *process) restoreJournal(ctx context.Context) {
	instances := map[string]Instance{}
	for r := range p.journal.read() {
		if r.Attach != nil {
			instances[r.Attach.Machine] = *r.Attach
		} else {
			_ = p.apply(ctx, r, nil) // only Attach can fail
		}
	}
	for _, instance := range instances {
		namespace, err := os.Open(instance.Namespace)
		if err == nil {
			err = p.attach(ctx, instance, []*os.File{namespace})
		}
		if err != nil && !instance.hasEnded() {
			p.log.Warn("an instance has no DNS until the agent retries", "instance", instance.ID, "err", err)
		}
	}
	if len(p.attached) == 0 { // the names may be of an earlier boot or cluster
		p.names = directory.Directory{}
	}
}
