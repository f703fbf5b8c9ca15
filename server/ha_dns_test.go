package server_test

import (
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server"
)

const webName, webAnswer = "web.prod.feed.internal", "NOERROR, 192.0.2.1"

func listenForDNS(t *testing.T) func(*server.Options) {
	return func(options *server.Options) { options.DNSListen = testport.Address(t) }
}

func (c *several) wantDNS(member, name, want string) {
	c.t.Helper()
	for _, network := range []string{"udp", "tcp"} {
		if got := resolve(c.t, network, c.all[member].o.DNSListen, name, dns.TypeA); got != want {
			c.t.Errorf("%s answers %s over %s with %q, want %q", member, name, network, got, want)
		}
	}
}

func (c *several) awaitDNS(member, name, want string) {
	c.t.Helper()
	eventually(c.t, member+" answers "+want, func() bool {
		return resolve(c.t, "udp", c.all[member].o.DNSListen, name, dns.TypeA) == want
	})
}

func TestSeveral_FollowersAnswerDNS(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, listenForDNS(t), "s2", "v3")
	c.write("web", 1)
	c.write("many", 200)
	for member, running := range c.all {
		c.wantDNS(member, webName, webAnswer)
		c.wantDNS(member, "none.prod.feed.internal", "NXDOMAIN")
		c.wantDNS(member, "example.org", "REFUSED")
		for size, isTruncated := range map[uint16]bool{1232: true, 8192: false} {
			query := new(dns.Msg).SetQuestion("many.prod.feed.internal.", dns.TypeA).SetEdns0(size, false)
			reply, _, err := (&dns.Client{Timeout: time.Minute}).Exchange(query, running.o.DNSListen)
			check(t, err)
			if reply.Truncated != isTruncated || (len(reply.Answer) < 200) != isTruncated {
				t.Errorf("%s puts %d of 200 records into %d bytes; truncated = %t",
					member, len(reply.Answer), size, reply.Truncated)
			}
		}
	}

	follower := c.follower()
	c.stop(c.settle())
	c.awaitDNS("v3", webName, webAnswer)
	c.stop(follower)
	c.wantDNS("v3", webName, "REFUSED")
}

func TestSeveral_LeaderAnswersDNSWithoutItsOwnPort(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil)
	c.write("web", 1)
	c.edit = listenForDNS(t)
	c.join("s2")
	c.settle()
	c.wantDNS("s2", webName, webAnswer)
}
