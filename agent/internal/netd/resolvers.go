package netd

import (
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/internal/text/textfile"
)

const (
	maxResolvConf = 64 << 10
	resolvedStub  = "127.0.0.53"
)

// Sources names the files, in the format of resolv.conf, that list the resolvers of a node. Each may be missing.
type Sources struct {
	Operator string `json:"operator,omitempty"` // from --resolv-conf
	Node     string `json:"node,omitempty"`
	Resolved string `json:"resolved,omitempty"` // has the servers behind the stub of systemd-resolved
}

// Resolvers reads the files, and returns the name servers to forward to.
func (s Sources) Resolvers() []netip.AddrPort {
	if chosen := otherResolvers(ReadResolvConf(s.Operator).Servers); len(chosen) > 0 {
		return chosen
	}
	servers := ReadResolvConf(s.Node).Servers
	if len(servers) == 0 || slices.Contains(servers, resolvedStub) {
		servers = append(servers, ReadResolvConf(s.Resolved).Servers...)
	}
	if len(servers) == 0 {
		servers = []string{"127.0.0.1"} // the default of the C library
	}
	return nameserver.ParseResolvers(servers)
}

// ReadResolvConf returns the settings in a file. An unreadable file has none.
func ReadResolvConf(path string) nameserver.ResolvConf {
	text, _ := textfile.Read(path, maxResolvConf)
	return nameserver.ParseResolvConf(string(text))
}

// otherResolvers parses name servers as an instance sees them, and omits net itself.
func otherResolvers(addresses []string) []netip.AddrPort {
	return slices.DeleteFunc(nameserver.ParseResolvers(addresses), nameserver.IsOwn)
}
