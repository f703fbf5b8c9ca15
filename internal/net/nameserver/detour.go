package nameserver

import (
	"context"
	"crypto/tls"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
)

const (
	// One query may need two lookups and two rounds of handshakes before its client gives up.
	detourStep = 1200 * time.Millisecond
	// detourLifetime is the time for which a working way to a host is not tested again.
	detourLifetime = time.Minute
	maxDetours     = 256
	maxTested      = 4 // addresses in one round
	httpsPort      = 443
)

// detours has the recent choices by name.
type detours struct {
	mu      sync.Mutex
	choices map[string]*choice
}

type choice struct {
	mu      sync.Mutex // held during the test, so that the queries for A and AAAA share it
	ingress netip.Addr // invalid: the resolvers' answer stands
	until   time.Time
}

func (d *detours) choiceFor(name string) *choice {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.choices[name] == nil {
		if d.choices == nil || len(d.choices) >= maxDetours {
			d.choices = map[string]*choice{}
		}
		d.choices[name] = &choice{}
	}
	return d.choices[name]
}

// addressName returns the name of a query for A or AAAA in lower case and without its final dot, or else "".
func addressName(query *dns.Msg) string {
	q := query.Question[0]
	if q.Qclass != dns.ClassINET || q.Qtype != dns.TypeA && q.Qtype != dns.TypeAAAA {
		return ""
	}
	return strings.ToLower(strings.TrimSuffix(q.Name, "."))
}

// resolve answers a query for an unknown name: by the relay if there is one, with an ingress if that is the only way to
// a host, else by forwarding.
func (s *Server) resolve(ctx context.Context, network string, query *dns.Msg, packet []byte) []byte {
	if s.o.Relay != nil {
		return s.relay(ctx, network, query, packet)
	}
	ingress := s.findIngress(context.WithoutCancel(ctx), addressName(query))
	if !ingress.IsValid() {
		return s.forward(ctx, network, query, packet)
	}
	var records []dns.RR
	if q := query.Question[0]; q.Qtype == dns.TypeA {
		records = append(records, addressRecord(q.Name, ingress))
	}
	return s.pack(network, query, Reply(query, true, records))
}

func (s *Server) findIngress(ctx context.Context, name string) netip.Addr {
	if s.o.Detour == nil || name == "" {
		return netip.Addr{}
	}
	detour := s.o.Detour(name)
	if detour == nil {
		return netip.Addr{}
	}
	c := s.detours.choiceFor(name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !time.Now().Before(c.until) {
		var lifetime time.Duration
		c.ingress, lifetime = s.chooseIngress(ctx, name, detour)
		c.until = time.Now().Add(lifetime)
	}
	return c.ingress
}

// chooseIngress leaves a name alone whose public address works: it may lead to a CDN, or still to the former server.
func (s *Server) chooseIngress(ctx context.Context, name string, d *directory.Detour) (netip.Addr, time.Duration) {
	const soon = TTL * time.Second
	public, answered := s.lookUp(ctx, name)
	if d.Host != name { // a name below a wildcard may have a record of its own, for another machine
		covered, _ := s.lookUp(ctx, d.Host)
		if !answered || !slices.Equal(public, covered) {
			return netip.Addr{}, soon
		}
	}
	if s.firstServing(ctx, name, public).IsValid() {
		return netip.Addr{}, detourLifetime
	}
	ingress := s.firstServing(ctx, name, d.Ingresses)
	if !answered || !ingress.IsValid() {
		return ingress, soon
	}
	return ingress, detourLifetime
}

// lookUp returns the sorted IPv4 addresses that the resolvers have for a name.
func (s *Server) lookUp(ctx context.Context, name string) (found []netip.Addr, answered bool) {
	packet, err := new(dns.Msg).SetQuestion(name+".", dns.TypeA).Pack()
	if err != nil {
		return nil, false
	}
	for _, resolver := range s.failures.silentLast(s.o.Resolvers()) {
		var reply dns.Msg
		raw, err := s.exchange(ctx, "udp", resolver, packet, detourStep)
		if err != nil || !isFinal(raw) || reply.Unpack(raw) != nil {
			continue
		}
		for _, record := range reply.Answer {
			if a, ok := record.(*dns.A); ok && a.A.To4() != nil {
				found = append(found, netip.AddrFrom4([4]byte(a.A.To4())))
			}
		}
		slices.SortFunc(found, netip.Addr.Compare)
		return found, true
	}
	return nil, false
}

// firstServing tests addresses at the same time, and returns the first in their order that serves a name.
func (s *Server) firstServing(ctx context.Context, name string, addresses []netip.Addr) netip.Addr {
	var tests sync.WaitGroup
	defer tests.Wait()
	ctx, cancel := context.WithTimeout(ctx, detourStep)
	defer cancel()
	results := make([]chan bool, min(len(addresses), maxTested))
	for k := range results {
		results[k] = make(chan bool, 1)
		tests.Go(func() { results[k] <- s.servesName(ctx, addresses[k], name) })
	}
	for k, result := range results {
		if <-result {
			return addresses[k]
		}
	}
	return netip.Addr{}
}

// servesName needs more than a connection, because many routers answer at their public address with their own page.
func (s *Server) servesName(ctx context.Context, at netip.Addr, name string) (serves bool) {
	conn, err := s.o.DialAsClient(ctx, "tcp", netip.AddrPortFrom(at, httpsPort).String())
	if err != nil {
		return false
	}
	defer conn.Close()
	config := &tls.Config{ServerName: name, InsecureSkipVerify: true} // no data is sent, and the app verifies for itself
	config.VerifyConnection = func(state tls.ConnectionState) error {
		serves = state.PeerCertificates[0].VerifyHostname(name) == nil
		return nil
	}
	_ = tls.Client(conn, config).HandshakeContext(ctx) // fails if the server wants a certificate of the client
	return serves
}
