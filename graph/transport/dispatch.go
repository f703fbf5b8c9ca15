package transport

import "slices"

// One goroutine matches new changes against all groups, and wakes only the connections that have an event. It runs
// while there are groups.

// watch adds a started group to the ones that are matched.
func (g *groups) watch(shared *group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.watched) == 0 {
		stop := make(chan struct{})
		g.stop = stop
		g.h.running.Go(func() { g.dispatch(stop) })
	}
	g.watched = append(g.watched, shared)
}

// unwatchLocked removes a group, if it was added. The caller holds g.mu.
func (g *groups) unwatchLocked(shared *group) {
	k := slices.Index(g.watched, shared)
	if k < 0 {
		return
	}
	if g.watched = slices.Delete(g.watched, k, k+1); len(g.watched) == 0 {
		close(g.stop)
	}
}

func (g *groups) dispatch(stop <-chan struct{}) {
	var all []*group
	for {
		changed := g.h.hub.Changed() // before matching, so that no change is missed
		g.mu.Lock()
		all = append(all, g.watched...)
		g.mu.Unlock()
		for _, shared := range all {
			if shared.scan.Advance() {
				shared.wake()
			}
		}
		clear(all)
		all = all[:0]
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
