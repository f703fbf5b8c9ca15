package nameserver_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/model"
)

func TestAnswerFeed(t *testing.T) {
	at := netip.MustParseAddr
	d := newDirectory()
	d.Apply(&directory.Update{
		Members: []*directory.Member{{ID: "copy", Groups: []string{directory.InternalGroup, directory.IsolatedGroup}}},
		Feed: map[string]directory.FeedRecord{
			"primary":   {Name: "db.prod", Protocol: "PG", Address: at("192.0.2.1"), Port: 5432, Priority: 10},
			"standby":   {Name: "db.prod", Protocol: "tcp", Address: at("192.0.2.2"), Port: 5433, Priority: 20, Weight: 7},
			"duplicate": {Name: "db.prod", Protocol: "tcp", Address: at("192.0.2.2"), Port: 5433, Priority: 1, Foreign: true},
			"stale":     {Name: "db.prod", Protocol: "tcp", Address: at("192.0.2.3"), Priority: 1, Stale: true},
			"six":       {Name: "all.prod", Protocol: "tcp", Address: at("2001:db8::1"), Priority: 1},
			"failing":   {Name: "mail.prod"},
		},
	})
	expect := func(query, want string) {
		t.Helper()
		words := strings.Fields(query)
		reply := nameserver.AnswerFeed(d, d.Member(words[0]), question(words[2], dns.StringToType[words[1]]))
		if got := summary(reply); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	const primary = "10 1 5432 c0000201.db.prod.feed.internal."
	expect("i-3 A DB.prod.feed.internal", "192.0.2.1")
	expect("i-3 AAAA db.prod.feed.internal", "NOERROR")
	expect("i-3 AAAA all.prod.feed.internal", "2001:db8::1")
	expect("i-3 SRV db.prod.feed.internal", primary+", 20 7 5433 c0000202.db.prod.feed.internal.")
	expect("i-3 SRV _pg._tcp.db.prod.feed.internal", primary)
	expect("i-3 SRV _ftp._tcp.db.prod.feed.internal", "NXDOMAIN")
	expect("i-3 A c0000202.db.prod.feed.internal", "192.0.2.2")
	expect("i-3 A mail.prod.feed.internal", "NOERROR")
	expect("i-3 A other.prod.feed.internal", "unknown")
	expect("i-3 A prod.feed.internal", "unknown")
	expect("i-3 A db.prod", "unknown")
	expect("copy A db.prod.feed.internal", "unknown")
	if !nameserver.IsOutside(d, d.Member("copy"), question("db.prod.feed.internal", dns.TypeA)) {
		t.Error("a rehearsal would not report its lookup of the production database")
	}

	d.Apply(&directory.Update{Apps: []*directory.App{{ID: "app-9", Project: "feed", Name: "prod"}}})
	expect("i-3 AAAA all.prod.feed.internal", "unknown")
	expect("i-3 A db.prod.feed.internal", "192.0.2.1")
}

// The annotation weight sets the weight of an SRV record. Without a valid number, the weight is 1.
func TestReplyWithEntries_UsesTheAnnotatedWeight(t *testing.T) {
	for annotation, want := range map[string]uint16{"5": 5, "65535": 65535, "": 1, "0": 1, "-2": 1, "65536": 1, "x": 1} {
		entry := &model.Entry{Status: model.EntryRegistered}
		entry.Protocol, entry.Address, entry.Port = "tcp", "192.0.2.1", new(5432)
		entry.Annotations = model.Map{"weight": annotation}

		reply := nameserver.ReplyWithEntries(question("db.prod.feed.internal", dns.TypeSRV), []*model.Entry{entry})

		if got := reply.Answer[0].(*dns.SRV).Weight; got != want {
			t.Errorf("weight for the annotation %q = %d, want %d", annotation, got, want)
		}
	}
}
