package nameserver_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/nameserver"
)

// datagrams is a UDP socket for virtual time.
type datagrams struct{ net.Conn }

func (d datagrams) ReadFrom(b []byte) (int, net.Addr, error) {
	n, err := d.Read(b)
	return n, nil, err
}

func (d datagrams) WriteTo(b []byte, _ net.Addr) (int, error) { return d.Write(b) }

// listener is a TCP listener for virtual time.
type listener chan net.Conn

func (l listener) Addr() net.Addr { return nil }

func (l listener) Close() error {
	close(l)
	return nil
}

func (l listener) Accept() (net.Conn, error) {
	if conn, ok := <-l; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// The behaviours of resolvers are their ports.
const (
	working uint16 = iota + 1
	silent
	closed
	refusing
	confused // sends replies to other queries first
)

func resolver(behaviour uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr("192.0.2.53"), behaviour)
}

type site struct {
	*nameserver.Server
	t     *testing.T
	udp   *dns.Conn
	tcp   listener
	group sync.WaitGroup
}

func newSite(t *testing.T, behaviours ...uint16) *site {
	s := &site{t: t}
	d := newDirectory()
	o := nameserver.Options{Dial: s.dialResolver, Rate: 1000}
	o.Answer = func(q *dns.Msg) *dns.Msg { return nameserver.Answer(d, d.Member("i-3"), q) }
	var resolvers []netip.AddrPort
	for _, b := range behaviours {
		resolvers = append(resolvers, resolver(b))
		o.Resolvers = func() []netip.AddrPort { return resolvers }
	}
	s.run(o)
	return s
}

// run starts the server, which ends with the test.
func (s *site) run(options nameserver.Options) {
	near, far := net.Pipe()
	s.udp = &dns.Conn{Conn: datagrams{near}, UDPSize: 9000}
	s.tcp = make(listener)
	s.Server = nameserver.New(options)
	s.group.Go(func() { s.Run(s.t.Context(), datagrams{far}, s.tcp) })
	s.t.Cleanup(func() {
		_ = near.Close()
		s.group.Wait()
	})
}

// dialResolver connects to a resolver that answers with the name of the protocol.
func (s *site) dialResolver(_ context.Context, network, address string) (net.Conn, error) {
	behaviour := netip.MustParseAddrPort(address).Port()
	if behaviour == closed {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	if network == "udp" {
		near, far = datagrams{near}, datagrams{far}
	}
	s.group.Go(func() {
		conn := &dns.Conn{Conn: far}
		query, err := conn.ReadMsg()
		if err != nil || behaviour == silent {
			return
		}
		reply := nameserver.Reply(query, true, []dns.RR{&dns.PTR{Hdr: nameserver.Header("a.", dns.TypePTR), Ptr: network + "."}})
		switch behaviour {
		case refusing:
			reply = new(dns.Msg).SetRcode(query, dns.RcodeRefused)
		case confused:
			otherID, otherName := new(dns.Msg).SetReply(query), new(dns.Msg).SetReply(query)
			otherID.Id++
			otherName.Question[0].Name = "other.test."
			_ = errors.Join(conn.WriteMsg(otherID), conn.WriteMsg(otherName))
		}
		_ = conn.WriteMsg(reply)
	})
	return near, nil
}

func (s *site) connect() *dns.Conn {
	near, far := net.Pipe()
	s.tcp <- far
	return &dns.Conn{Conn: near}
}

// send returns the reply to a packet, or nil if none comes within the 5 s that clients wait.
func send(conn *dns.Conn, packet []byte) *dns.Msg {
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
	_, _ = conn.Write(packet)
	reply, _ := conn.ReadMsg()
	return reply
}

func pack(m *dns.Msg) []byte {
	packet, _ := m.Pack()
	return packet
}

func (s *site) expect(conn *dns.Conn, name, want string) *dns.Msg {
	s.t.Helper()
	query := question(name, dns.TypeA).SetEdns0(1232, false)
	reply := send(conn, pack(query))
	if got := summary(reply); got != want || reply != nil && reply.Id != query.Id {
		s.t.Fatalf("%s: %v, want %s with the id %d", name, reply, want, query.Id)
	}
	return reply
}

func TestServer_Forwards(t *testing.T) {
	for name, c := range map[string]struct {
		resolvers []uint16
		udp, tcp  string
	}{
		"one resolver":    {[]uint16{working}, "udp.", "tcp."},
		"the last works":  {[]uint16{closed, refusing, silent, working}, "udp.", "tcp."},
		"foreign replies": {[]uint16{confused}, "udp.", "tcp."},
		"a refusal":       {[]uint16{refusing, closed}, "REFUSED", "REFUSED"},
		"no answer":       {[]uint16{silent, silent, silent, silent}, "SERVFAIL", "SERVFAIL"},
		"no forwarding":   {nil, "REFUSED", "REFUSED"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, c.resolvers...)
				s.expect(s.udp, "wiki.test", c.udp)
				s.expect(s.connect(), "wiki.test", c.tcp)
			})
		})
	}
}

func TestServer_NamesASilentResolverAndAsksItLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, silent, working)
		for i := range 4 {
			began := time.Now()
			s.expect(s.udp, "wiki.test", "udp.")
			if waited := time.Since(began); (waited == 0) != (i == 3) {
				t.Errorf("query %d took %s", i, waited)
			}
		}
		if got := s.Problems().Silent; !slices.Equal(got, []netip.AddrPort{resolver(silent)}) {
			t.Errorf("silent: %v", got)
		}
		time.Sleep(time.Minute)
		if got := s.Problems().Silent; got != nil {
			t.Errorf("silent after a minute: %v", got)
		}
	})
}

func TestServer_Limits(t *testing.T) {
	for name, exceed := range map[string]func(*site){
		"waiting queries": func(s *site) {
			for range nameserver.MaxForwarded {
				_ = s.udp.WriteMsg(question("wiki.test", dns.TypeA))
			}
			if reply := s.expect(s.udp, "wiki.test", "SERVFAIL"); !strings.Contains(reply.String(), "too many queries") {
				s.t.Errorf("no cause in %s", reply)
			}
		},
		"connections": func(s *site) {
			for range nameserver.MaxConnections {
				s.connect()
			}
			s.expect(s.connect(), "db", "unknown")
			time.Sleep(11 * time.Second) // idle ones are closed
			s.expect(s.connect(), "db", "10.9.255.1")
		},
		"rate": func(s *site) {
			began := time.Now()
			for range 2000 {
				s.expect(s.udp, "db", "10.9.255.1")
			}
			if took := time.Since(began); took.Round(time.Second) != time.Second {
				s.t.Errorf("twice the rate took %s", took)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, silent)
				s.expect(s.udp, "db", "10.9.255.1")
				before := s.Problems()
				exceed(s)
				s.expect(s.udp, "db", "10.9.255.1")
				if after := s.Problems(); before.Limited || !after.Limited {
					t.Errorf("problems before %+v, after %+v", before, after)
				}
			})
		})
	}
}

func TestServer_TruncatesForUDP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		query := question("all.many.main.internal", dns.TypeA)
		plain, whole := send(s.udp, pack(query)), send(s.connect(), pack(query))
		extended := send(s.udp, pack(query.SetEdns0(9000, false)))
		for reply, want := range map[*dns.Msg]int{plain: 29, extended: 73, whole: 200} {
			if len(reply.Answer) != want || reply.Truncated != (want < 200) {
				t.Errorf("%d records, truncated: %t; want %d", len(reply.Answer), reply.Truncated, want)
			}
		}
	})
}

func TestServer_BadQueries(t *testing.T) {
	changed := func(change func(*dns.Msg)) []byte {
		query := question("db", dns.TypeA)
		change(query)
		return pack(query)
	}
	good := pack(question("db", dns.TypeA))
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, working)
		for name, c := range map[string]struct {
			packet []byte
			want   string
		}{
			"no header":     {good[:5], "unknown"},
			"a response":    {changed(func(m *dns.Msg) { m.Response = true }), "unknown"},
			"no question":   {good[:12], "FORMERR"},
			"cut":           {good[:len(good)-2], "FORMERR"},
			"pointer loop":  {slices.Concat(good[:12], []byte{0xc0, 12, 0, 1, 0, 1}), "FORMERR"},
			"oversized":     {slices.Concat(good, make([]byte, 4097-len(good))), "FORMERR"},
			"two questions": {changed(func(m *dns.Msg) { m.Question = slices.Repeat(m.Question, 2) }), "FORMERR"},
			"an update":     {pack(new(dns.Msg).SetUpdate("corp.test.")), "NOTIMP"},
			"a transfer":    {pack(new(dns.Msg).SetAxfr("corp.test.")), "REFUSED"},
			"EDNS 1": {
				changed(func(m *dns.Msg) { m.SetEdns0(512, false).IsEdns0().SetVersion(1) }), dns.RcodeToString[dns.RcodeBadVers],
			},
		} {
			if udp, tcp := summary(send(s.udp, c.packet)), summary(send(s.connect(), c.packet)); udp != c.want || tcp != c.want {
				t.Errorf("%s: %s over UDP, %s over TCP; want %s", name, udp, tcp, c.want)
			}
		}
		random := rand.New(rand.NewPCG(1, 2))
		original := pack(question("_a._tcp.2.db.shop.internal", dns.TypeSRV).SetEdns0(1232, true))
		for range 2000 {
			damaged := bytes.Clone(original)
			for range 2 {
				damaged[random.IntN(len(damaged))] = byte(random.Int())
			}
			send(s.udp, damaged)
		}
		s.expect(s.udp, "db", "10.9.255.1")
	})
}
