package netd_test

import (
	"net/netip"
	"testing"

	"github.com/muster-cloud/muster/agent/internal/netd"
	"github.com/muster-cloud/muster/internal/net/directory"
)

func TestNet_AnswersFeedNames(t *testing.T) {
	n := newNode(t)
	n.serveResolver("", "127.0.0.1:53", "192.0.2.1")
	n.run("echo nameserver 127.0.0.1 >" + n.conf)
	n.launch("shop")
	n.run("ip netns add copy && ip -n copy link set lo up")
	n.Attach(t.Context(), netd.Instance{Machine: "copy", Project: "copy", Namespace: "/run/netns/copy", Internal: true})
	n.Update(&directory.Update{Feed: map[string]directory.FeedRecord{
		"entry": {Name: "db.prod", Address: netip.MustParseAddr("192.0.2.6")},
	}})
	n.stopAgent()
	n.expect("shop", "db.prod.feed.internal", "192.0.2.6")
	n.expect("shop", "web.prod.feed.internal", "192.0.2.1")
	n.expect("copy", "db.prod.feed.internal", "NXDOMAIN")
}
