package network

import "net/netip"

// Sync forwards exactly these ports and removes all others, in one transaction. Each needs a port number, and an owner
// may have many. If err is set, Sync has changed nothing.
//
// refused has an error or nil for each publication, and Sync forwards the others. CONFLICT: the port belongs to another
// owner, which is named, or to a process. If two owners want a port, its present owner keeps it. If only IPv6 cannot be
// relayed, the publication has an error although IPv4 is forwarded.
func (p *Publisher) Sync(wanted []Publication) (refused []error, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.loadLocked(); err != nil {
		return nil, err
	}
	next, refused := p.holdAllLocked(wanted)
	var all, gone []Publication
	for _, one := range next {
		all = append(all, one.Publication)
	}
	for g, old := range p.all {
		if next[g] == nil {
			gone = append(gone, old.Publication)
		}
	}
	if len(all)+len(gone) == 0 {
		return refused, nil
	}
	if err := p.network.forwardPorts(all, gone, len(all) > 0); err != nil {
		releaseExcept(next, p.all)
		return nil, err
	}
	releaseExcept(p.all, next)
	for g, old := range p.all {
		if one := next[g]; one != nil && one.Owner != old.Owner {
			one.six.close() // its connections belong to the former owner
			one.six = nil
		}
	}
	p.all = next
	for i, want := range wanted {
		if refused[i] == nil {
			refused[i] = next[want.gate()].relay()
		}
	}
	return refused, nil
}

// holdAllLocked returns the wanted publications with their sockets, and an error for each refused one.
func (p *Publisher) holdAllLocked(wanted []Publication) (map[gate]*published, []error) {
	next := map[gate]*published{}
	for _, want := range wanted {
		if there := p.all[want.gate()]; there != nil && there.Owner == want.Owner {
			next[want.gate()] = there // it stays as it is if the new form is invalid
		}
	}
	refused := make([]error, len(wanted))
	local := cacheIsLocal()
	for i, want := range wanted {
		if want.At.IsUnspecified() {
			want.At = netip.Addr{}
		}
		if refused[i] = want.validate(local); refused[i] == nil {
			refused[i] = p.holdLocked(want, next)
		}
	}
	return next, refused
}

// holdLocked adds a publication to next, with the present sockets of its port or with a new one.
func (p *Publisher) holdLocked(want Publication, next map[gate]*published) error {
	g := want.gate()
	if err := next[g].refuse(want); err != nil {
		return err
	}
	if there := p.all[g]; there != nil {
		next[g] = &published{Publication: want, held: there.held, six: there.six}
		return nil
	}
	held, err := hold(g)
	if err == nil {
		next[g] = &published{Publication: want, held: held}
	}
	return err
}

// releaseExcept closes the sockets of the ports that kept does not have.
func releaseExcept(all, kept map[gate]*published) {
	for g, one := range all {
		if kept[g] == nil {
			one.release()
		}
	}
}

// cacheIsLocal returns a form of isLocal that asks the kernel once for each address.
func cacheIsLocal() func(netip.Addr) bool {
	known := map[netip.Addr]bool{}
	return func(addr netip.Addr) bool {
		if _, asked := known[addr]; !asked {
			known[addr] = isLocal(addr)
		}
		return known[addr]
	}
}
