package nameserver

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
)

const (
	// TTL is the time for which clients may cache a record, in seconds.
	TTL = 5
	// negativeTTL is the time for which clients may cache the absence of a record, in seconds.
	negativeTTL = 1
)

// Answer returns the reply to a query with one question, or nil if the name does not belong to the cluster. asker is
// nil for a client outside of the cluster. For an internal asker, other names do not exist.
func Answer(d *directory.Directory, asker *directory.Member, query *dns.Msg) *dns.Msg {
	if reply := answerLocally(d, asker, query); reply != nil || !asker.IsInternal() {
		return reply
	}
	return Reply(query, false, nil)
}

// IsOutside reports whether a query is for a name that only the outside of the cluster could answer.
func IsOutside(d *directory.Directory, asker *directory.Member, query *dns.Msg) bool {
	return answerLocally(d, asker, query) == nil
}

func answerLocally(d *directory.Directory, asker *directory.Member, query *dns.Msg) *dns.Msg {
	q := query.Question[0]
	if q.Qclass != dns.ClassINET {
		return nil
	}
	name := strings.ToLower(strings.TrimSuffix(q.Name, "."))
	if addr, ok := parseReverseName(name); ok {
		return answerReverse(d, query, addr)
	}
	if !strings.Contains(name, ".") && isAboutZone(q.Qtype) { // "app" and "dev" are top-level domains too
		return nil
	}
	host := trimServiceLabels(name)
	found := d.Lookup(asker, host)
	switch {
	case !found.Local:
		return nil
	case found.App == nil && len(found.Addresses) == 0 && isHost(d, asker, query): // shop.internal of the project shop
		return nil
	case q.Qtype == dns.TypeSRV:
		return answerService(query, found.Found, d.Targets(asker, host))
	case host != name || q.Qtype != dns.TypeA && q.Qtype != dns.TypeANY:
		return Reply(query, found.Found, nil)
	case asker != nil && found.App != nil && found.App.ID == asker.App && found.App.Name == name:
		found.Addresses = []netip.Addr{asker.Address} // programs bind to their own name
	}
	var records []dns.RR
	for _, addr := range found.Addresses {
		records = append(records, addressRecord(q.Name, addr))
	}
	return Reply(query, found.Found, records)
}

func isHost(d *directory.Directory, asker *directory.Member, query *dns.Msg) bool {
	name := addressName(query)
	detour := d.Detour(asker, name)
	return detour != nil && detour.Host == name
}

// Reply returns an authoritative reply with the records in random order. For a name that exists, no records are no
// error: musl would discard the name's A record after NXDOMAIN for AAAA.
func Reply(query *dns.Msg, exists bool, records []dns.RR) *dns.Msg {
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative = true
	reply.Answer = records
	rand.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	if len(records) > 0 {
		return reply
	}
	if !exists {
		reply.Rcode = dns.RcodeNameError
	}
	reply.Ns = []dns.RR{authorityRecord(query.Question[0].Name)}
	return reply
}

// Header returns the header of a record in an answer.
func Header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: TTL}
}

func addressRecord(name string, addr netip.Addr) dns.RR {
	return &dns.A{Hdr: Header(name, dns.TypeA), A: addr.AsSlice()}
}

// authorityRecord returns the record from which clients take the lifetime of a negative answer for a name.
func authorityRecord(name string) dns.RR {
	const domain, feedDomain = directory.Domain + ".", directory.FeedDomain + "."
	switch {
	case dns.IsSubDomain(feedDomain, name): // BIND rejects a record from above the zone that it forwards
		name = feedDomain
	case dns.IsSubDomain(domain, name):
		name = domain
	}
	record := &dns.SOA{
		Hdr:    Header(name, dns.TypeSOA),
		Ns:     domain,
		Mbox:   domain,
		Serial: 1,
		Minttl: negativeTTL,
	}
	record.Hdr.Ttl = negativeTTL
	return record
}

func isAboutZone(kind uint16) bool {
	return kind == dns.TypeNS || kind == dns.TypeSOA || kind == dns.TypeDS || kind == dns.TypeDNSKEY
}

// trimServiceLabels returns HOST for _SERVICE._tcp.HOST and for its parent _tcp.HOST, likewise with _udp.
func trimServiceLabels(name string) string {
	rest := name
	for range 2 {
		label, host, ok := strings.Cut(rest, ".")
		if !ok || !strings.HasPrefix(label, "_") {
			break
		}
		if label == "_tcp" || label == "_udp" {
			return host
		}
		rest = host
	}
	return name
}

func answerService(query *dns.Msg, exists bool, targets []directory.Target) *dns.Msg {
	var records, addresses []dns.RR
	for _, t := range targets {
		host := t.Member.HostName() + "."
		records = append(records, &dns.SRV{
			Hdr:    Header(query.Question[0].Name, dns.TypeSRV),
			Weight: 1,
			Port:   uint16(t.Port),
			Target: host,
		})
		addresses = append(addresses, addressRecord(host, t.Member.Address))
	}
	reply := Reply(query, exists, records)
	reply.Extra = addresses
	return reply
}

func parseReverseName(name string) (netip.Addr, bool) {
	digits, ok := strings.CutSuffix(name, ".in-addr.arpa")
	if !ok {
		return netip.Addr{}, false
	}
	reversed, err := netip.ParseAddr(digits)
	if err != nil || !reversed.Is4() {
		return netip.Addr{}, false
	}
	octets := reversed.AsSlice()
	slices.Reverse(octets)
	return netip.AddrFromSlice(octets)
}

func answerReverse(d *directory.Directory, query *dns.Msg, addr netip.Addr) *dns.Msg {
	q := query.Question[0]
	name := d.NameOf(addr)
	if name == "" && !d.Cluster().Network.Contains(addr) {
		return nil
	}
	if name == "" || q.Qtype != dns.TypePTR {
		return Reply(query, name != "", nil)
	}
	return Reply(query, true, []dns.RR{&dns.PTR{Hdr: Header(q.Name, dns.TypePTR), Ptr: name + "."}})
}
