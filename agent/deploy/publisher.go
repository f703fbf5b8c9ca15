package deploy

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/model"
)

// publishRetry is the pause before ports that could not be published are tried again.
const publishRetry = 5 * time.Second

// publisher publishes the ports of all units together.
type publisher struct {
	m   *Manager
	due loop.Signal

	mu     sync.Mutex
	wanted map[model.ServiceID][]Port
	failed map[model.ServiceID]string
	tried  map[model.ServiceID][]Port // the last attempts, successful or not
	// sets counts the changes of wanted, and done how many of them the last attempt has applied.
	sets, done int
}

// set sets the node ports of a service; nil: none.
func (p *publisher) set(id model.ServiceID, ports []Port) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case slices.Equal(p.wanted[id], ports):
		return
	case len(ports) == 0:
		delete(p.wanted, id)
		delete(p.failed, id)
		delete(p.tried, id)
	default:
		if p.wanted == nil {
			p.wanted = map[model.ServiceID][]Port{}
			p.tried = map[model.ServiceID][]Port{}
			p.failed = map[model.ServiceID]string{}
		}
		p.wanted[id] = ports
	}
	p.sets++
	p.due.Raise()
}

// mark returns a function that reports whether the changes so far have been applied, or have failed.
func (p *publisher) mark() (applied func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sets := p.sets
	return func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.done >= sets
	}
}

// outcome returns why a service's port is not published; empty: it is, or the service has none. tried is false until
// the first attempt for this port has ended.
func (p *publisher) outcome(id model.ServiceID) (reason string, tried bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	wanted, has := p.wanted[id]
	return p.failed[id], !has || slices.Equal(p.tried[id], wanted)
}

// serves reports whether the last attempt was to forward a shared port to the service.
func (p *publisher) serves(id model.ServiceID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.tried[id], func(port Port) bool { return port.Shared != "" && port.Use == Serve })
}

func (p *publisher) run(ctx context.Context) error {
	// Ports that an earlier agent published stay until the desired state is known.
	select {
	case <-ctx.Done():
		return nil
	case <-p.m.settled:
	}
	for {
		var again <-chan time.Time
		if !p.publish(ctx) {
			again = time.After(publishRetry)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-p.due:
		case <-again:
		}
	}
}

// publish publishes the wanted ports, and reports whether all of them are published.
func (p *publisher) publish(ctx context.Context) bool {
	p.mu.Lock()
	sets := p.sets
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.done = max(sets, p.done)
	}()
	wanted := maps.Clone(p.wanted)
	ports := slices.Concat(slices.Collect(maps.Values(wanted))...)
	p.mu.Unlock()
	if p.m.o.Ports == nil && len(ports) == 0 {
		return true
	}
	refused := map[model.ServiceID]error{}
	var err error = model.Errorf(model.Invalid, "this node does not support node ports")
	if p.m.o.Ports != nil {
		refused, err = p.m.o.Ports.Publish(ctx, ports)
	}
	if ctx.Err() != nil {
		return false
	}
	p.mu.Lock()
	var changed []model.ServiceID
	for id, own := range wanted {
		reason := ""
		if err != nil {
			reason = err.Error()
		} else if refused[id] != nil {
			reason = refused[id].Error()
		}
		if !slices.Equal(p.wanted[id], own) {
			continue // it has changed meanwhile
		}
		if p.failed[id] != reason || !slices.Equal(p.tried[id], own) {
			changed = append(changed, id)
		}
		p.tried[id] = own
		if p.failed[id] = reason; reason == "" {
			delete(p.failed, id)
		}
	}
	p.mu.Unlock()
	p.m.wakeUnits(changed)
	return err == nil && len(refused) == 0
}
