package nameserver_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
)

func TestAnswerFeed_AddsTheReplicasThatTheAskerMayReach(t *testing.T) {
	recordAt := func(host byte, isStale bool) directory.FeedRecord {
		return directory.FeedRecord{Name: "db.prod", Address: netip.AddrFrom4([4]byte{192, 0, 2, host}), Port: 1, Stale: isStale}
	}
	update := &directory.Update{Feed: map[string]directory.FeedRecord{"external": recordAt(1, true)}}
	for id, record := range map[string]directory.FeedRecord{"i-2": recordAt(2, false), "i-3": recordAt(3, true)} {
		key, replica := directory.ReplicaRecord(id, "entry", record)
		update.Feed[key] = replica
		update.Members = append(update.Members, &directory.Member{ID: id, Project: "shop", Closed: true, Accepts: []string{"shop"}})
	}
	var known directory.Directory
	known.Apply(update)
	for project, want := range map[string]string{"shop": "192.0.2.2", "blog": "192.0.2.1"} {
		asker := &directory.Member{Project: project, Groups: []string{project}}
		for _, kind := range []uint16{dns.TypeA, dns.TypeSRV} {
			reply := nameserver.AnswerFeed(&known, asker, new(dns.Msg).SetQuestion("db.prod.feed.internal.", kind))
			if len(reply.Answer) != 1 || !strings.Contains(reply.String(), want) {
				t.Errorf("%s gets %s, want only %s", project, reply, want)
			}
		}
	}
}
