package transport

import "github.com/muster-cloud/muster/server/base/watch"

// One goroutine dispatches new changes to the groups, and wakes only the connections that have an event. It runs while
// there are groups.

// watch gives a starting group its scan, which the dispatcher serves from now on.
func (g *groups) watch(shared *group, spec watch.Spec) {
	g.mu.Lock()
	defer g.mu.Unlock()
	shared.scan = g.dispatcher.Scan(spec, shared.wake)
	if g.watched++; g.watched == 1 {
		stop := make(chan struct{})
		g.stop = stop
		g.h.running.Go(func() { g.dispatch(stop) })
	}
}

// unwatchLocked removes the scan of a group, if it has one. The caller holds g.mu.
func (g *groups) unwatchLocked(shared *group) {
	if shared.scan == nil {
		return
	}
	g.dispatcher.Remove(shared.scan)
	if g.watched--; g.watched == 0 {
		close(g.stop)
	}
}

func (g *groups) dispatch(stop <-chan struct{}) {
	for {
		changed := g.h.hub.Changed() // before matching, so that no change is missed
		g.dispatcher.Dispatch()
		select {
		case <-changed:
		case <-stop:
			return
		}
	}
}

// listen makes the group wake the connection of a member, until it leaves.
func (m *member) listen(c connection) {
	g := m.group
	g.listening.Lock()
	defer g.listening.Unlock()
	if g.listeners == nil {
		g.listeners = map[*member]connection{}
	}
	g.listeners[m] = c
}

func (m *member) stopListening() {
	m.group.listening.Lock()
	defer m.group.listening.Unlock()
	delete(m.group.listeners, m)
}

func (g *group) wake() {
	g.listening.Lock()
	defer g.listening.Unlock()
	g.h.count.wakeUps.Add(int64(len(g.listeners)))
	for _, c := range g.listeners {
		c.poke()
	}
}
