package network

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// PublisherOptions configures a Publisher. The zero value works.
type PublisherOptions struct {
	Logger *slog.Logger // default: none
}

// Publication forwards a port of the node to a port of an instance.
type Publication struct {
	Owner    string // ID of the service, such as svc-1; at most 63 bytes
	Protocol model.PortProtocol
	Port     int            // of the node, at each of its addresses and on its loopback
	To       netip.AddrPort // address and port of the instance; IPv4
	// At is the node's address at which other hosts reach the port; zero: all of its addresses. At a loopback address,
	// only the node and its instances reach it.
	At netip.Addr
	// Also has further instances, without To. New connections are spread over all, and existing ones stay where they
	// are when the set changes.
	Also Targets
}

// gate identifies a publication: each protocol and port of the node has at most one.
type gate struct {
	protocol model.PortProtocol
	port     int
}

func (p Publication) gate() gate { return gate{p.Protocol, p.Port} }

func (g gate) String() string { return fmt.Sprintf("%d/%s", g.port, g.protocol) }

// Publisher forwards ports of the node to instances. Other hosts, the node itself (also at 127.0.0.1) and all instances
// on the node can connect to them. The service sees the address of callers on other hosts, and the bridge's address for
// the node and its instances. Instances have no IPv6: the Publisher relays IPv6 connections while it is open, and the
// service sees the bridge's address.
//
// The ports are elements of a map in a separate table of nftables, so adding or removing one does not disturb the
// others. The kernel continues to forward them after the agent has ended, and the next Publisher of the same network
// adopts them. An open Publisher also binds the ports, so that no process of the node can use them. Its methods are
// safe for concurrent use.
type Publisher struct {
	network *Network
	o       PublisherOptions

	mu     sync.Mutex
	loaded bool
	all    map[gate]*published

	reach reachability // used only by the Router that probes the ports, without mu
}

// published is a publication with its open sockets.
type published struct {
	Publication
	held int    // the socket that binds the port; -1: none
	six  *relay // IPv6; nil: not relayed
}

// NewPublisher returns a publisher for the instances of a network. It changes nothing on the node.
func NewPublisher(n *Network, o PublisherOptions) *Publisher {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Publisher{network: n, o: o, all: map[gate]*published{}}
}

// refuse returns an error if p, which may be nil, has the port for another owner.
func (p *published) refuse(want Publication) error {
	if p == nil || p.Owner == want.Owner {
		return nil
	}
	return model.Errorf(model.Conflict,
		"port %s of this node is forwarded to %s: choose another port, or omit it to get a free one", p.gate(), p.Owner)
}

func (p Publication) validate(isLocal func(netip.Addr) bool) error {
	targets := p.targets()
	invalid := slices.IndexFunc(targets, func(to netip.AddrPort) bool { return !to.Addr().Is4() || to.Port() == 0 })
	switch {
	case p.Owner == "" || len(p.Owner) > model.MaxNameBytes:
		return model.InvalidField("owner", "%.80q is not a valid owner", p.Owner)
	case p.Protocol != model.TCP && p.Protocol != model.UDP:
		return model.InvalidField("protocol", "%q is not supported; use TCP or UDP", p.Protocol)
	case p.Port < 1 || p.Port > 65535:
		return model.InvalidField("port", "%d is not between 1 and 65535", p.Port)
	case invalid >= 0:
		return model.InvalidField("to", "%s is not an IPv4 address with a port", targets[invalid])
	case len(targets) > buckets || slices.Contains(targets[1:], p.To):
		return model.InvalidField("also", "it has the first target again, or more than %d others", buckets-1)
	case p.At.IsValid() && (!p.At.Is4() || !p.At.IsLoopback() && !isLocal(p.At)):
		return model.Errorf(model.Invalid,
			"%s is not an IPv4 address of this node; add it to the node, or deploy with another address", p.At)
	}
	return nil
}

// relay starts relaying IPv6 to the instances, or changes the targets of new connections.
func (p *published) relay() (err error) {
	if p.six != nil && p.six.inner == p.At.IsValid() {
		p.six.retarget(p.targets())
		return nil
	}
	p.six.close()
	p.six, err = newRelay(p.Publication)
	return err
}

// release closes the relay and the socket that binds the port.
func (p *published) release() {
	p.six.close()
	release(p.held)
}

// List returns what is published, sorted by port.
func (p *Publisher) List() ([]Publication, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.loadLocked(); err != nil {
		return nil, err
	}
	all := make([]Publication, 0, len(p.all))
	for _, there := range p.all {
		all = append(all, there.Publication)
	}
	slices.SortFunc(all, func(a, b Publication) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	return all, nil
}

// Close releases the ports and ends IPv6 connections. The kernel continues to forward IPv4.
func (p *Publisher) Close() error {
	p.reach.close()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, there := range p.all {
		there.release()
	}
	p.all, p.loaded = map[gate]*published{}, false
	return nil
}

// loadLocked adopts the publications of an earlier Publisher. It does so once.
func (p *Publisher) loadLocked() error {
	if p.loaded {
		return nil
	}
	there, err := p.network.knownPorts()
	if err != nil {
		return err
	}
	var odd error
	for _, found := range there {
		held, err := hold(found.gate())
		odd = errors.Join(odd, err) // the kernel forwards the port anyway
		p.all[found.gate()] = &published{Publication: found, held: held}
	}
	if odd != nil {
		p.o.Logger.Warn("a process took a node port while no agent ran; it receives no connections", "err", odd)
	}
	p.loaded = true
	return nil
}

// hold binds a port of the node without listening, so that no other process can use it. CONFLICT: a process has the
// port.
func hold(g gate) (int, error) {
	kind := unix.SOCK_STREAM
	if g.protocol == model.UDP {
		kind = unix.SOCK_DGRAM
	}
	fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("hold port %s: %w", g, err)
	}
	if g.protocol == model.TCP { // ignore old connections in TIME_WAIT
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrInet4{Port: g.port})
	}
	if err == nil && g.protocol == model.TCP { // prevent other sockets with SO_REUSEADDR from binding the port
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 0)
	}
	if errors.Is(err, unix.EADDRINUSE) {
		err = model.Errorf(model.Conflict,
			"a process on this node uses port %s: choose another port, omit it to get a free one, or stop the process",
			g)
	}
	if err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

func release(held int) {
	if held >= 0 {
		unix.Close(held)
	}
}
