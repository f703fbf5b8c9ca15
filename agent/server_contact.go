package agent

import (
	"context"
	"sync"
	"time"
)

// serverContact records when heartbeats have reached the server. The zero value is ready to use.
type serverContact struct {
	mu        sync.Mutex
	isLost    bool
	regained  time.Time     // when a heartbeat last succeeded after a failure
	confirmed time.Time     // when the last successful heartbeat began
	changed   chan struct{} // closed by the next successful heartbeat; nil while nobody waits
}

func (c *serverContact) noteHeartbeat(began time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.isLost = true
		return
	}
	if c.isLost {
		c.isLost, c.regained = false, time.Now()
	}
	c.confirmed = began
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// confirmedSince returns when the contact was last regained, if a heartbeat has succeeded since a time. Otherwise it
// returns a channel to wait on.
func (c *serverContact) confirmedSince(at time.Time) (regained time.Time, wait <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.confirmed.Before(at) {
		return c.regained, nil
	}
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return time.Time{}, c.changed
}

// awaitConnection waits until the server answers, and returns since when its requests reach this agent. It asks with a
// heartbeat, because a connection to a dead machine looks open.
func (a *Agent) awaitConnection(ctx context.Context) time.Time {
	asked := time.Now()
	a.registerDue.Raise()
	for {
		regained, wait := a.contact.confirmedSince(asked)
		if wait == nil {
			if reconnected := a.sessions.LastInterruption(); reconnected.After(regained) {
				return reconnected
			}
			return regained
		}
		select {
		case <-ctx.Done():
			return time.Time{}
		case <-wait:
		}
	}
}
