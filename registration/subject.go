package registration

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"net/netip"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Prefix is the beginning of all subjects of the feed.
const Prefix = "choria.ccm.registration.v1"

// noPort is hashed instead of the port for an entry without one.
const noPort = "%!d(<nil>)"

// Key contains the parts of an entry's subject.
type Key struct {
	Cluster  string
	Protocol string
	Service  string
	Address  netip.Addr
	Instance string // 16 hexadecimal digits if muster or ccm wrote it; not relied on
}

// Subject returns the subject of a valid entry. Entries that differ only in priority, annotations or TTL have the same
// subject.
func Subject(r *model.Registration) string {
	return strings.Join([]string{Prefix, r.Cluster, r.Protocol, r.Service, addressToken(r.Address), Instance(r)}, ".")
}

// Instance returns the last token of an entry's subject, which distinguishes entries that differ only in their port.
func Instance(r *model.Registration) string {
	port := noPort
	if r.Port != nil {
		port = strconv.Itoa(*r.Port)
	}
	h := fnv.New64a()
	for _, s := range []string{r.Cluster, r.Service, r.Protocol, r.Address, port} {
		_, _ = io.WriteString(h, s) // writing to a hash never fails
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// Filter returns the pattern for the subjects of matching entries. An empty part or "*" matches any value.
func Filter(cluster, protocol, service, address string) string {
	orAny := func(s string) string { return cmp.Or(s, "*") }
	return strings.Join([]string{Prefix, orAny(cluster), orAny(protocol), orAny(service), orAny(addressToken(address)), "*"}, ".")
}

// ParseSubject parses a subject of any publisher.
func ParseSubject(subject string) (Key, error) {
	tail, ok := strings.CutPrefix(subject, Prefix+".")
	tokens := strings.Split(tail, ".")
	if !ok || len(tokens) != 5 {
		return Key{}, fmt.Errorf("subject %.200q is not %s and five parts", subject, Prefix)
	}
	for _, name := range tokens[:3] {
		if !model.IsRegistrationName(name) {
			return Key{}, fmt.Errorf("subject %.200q: %.80q is not a valid name", subject, name)
		}
	}
	addr, err := netip.ParseAddr(strings.ReplaceAll(tokens[3], "_", "."))
	if err != nil || addr.Zone() != "" {
		return Key{}, fmt.Errorf("subject %.200q: %.80q is not an IP address", subject, tokens[3])
	}
	return Key{Cluster: tokens[0], Protocol: tokens[1], Service: tokens[2], Address: addr, Instance: tokens[4]}, nil
}

// addressToken returns an address as a single token of a subject.
func addressToken(address string) string { return strings.ReplaceAll(address, ".", "_") }
