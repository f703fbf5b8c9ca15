package nameserver_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
)

// newDirectory returns the apps shop/db (i-1, unhealthy i-2), shop/app (i-3), blog/db (i-4) and main/many.
func newDirectory() *directory.Directory {
	u := &directory.Update{Complete: true, Cluster: &directory.Cluster{Network: netip.MustParsePrefix("10.9.0.0/16")}}
	add := func(project, name string, replicas int) {
		app := &directory.App{ID: project + name, Project: project, Name: name}
		u.Apps = append(u.Apps, app)
		app.Address = netip.AddrFrom4([4]byte{10, 9, 255, byte(len(u.Apps))})
		for i := range replicas {
			n := len(u.Members) + 1
			u.Members = append(u.Members, &directory.Member{
				ID:      fmt.Sprint("i-", n),
				Address: netip.AddrFrom4([4]byte{10, 9, 0, byte(n)}),
				Project: project,
				App:     app.ID,
				Number:  i + 1,
				Port:    5432,
				State:   directory.Published,
			})
		}
	}
	add("shop", "db", 2)
	add("shop", "app", 1)
	add("blog", "db", 1)
	add("main", "many", 200)
	u.Apps[0].Aliases = []string{"my_sql", "db.example"}
	u.Members[1].State = directory.Running
	d := new(directory.Directory)
	d.Apply(u)
	return d
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name+".", kind) }

// summary returns the sorted values of a reply, or else its code.
func summary(reply *dns.Msg) string {
	if reply == nil {
		return "unknown"
	}
	if len(reply.Answer) == 0 {
		return dns.RcodeToString[reply.Rcode]
	}
	var values []string
	for _, record := range reply.Answer {
		values = append(values, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	slices.Sort(values)
	return strings.Join(values, ", ")
}

func TestAnswer(t *testing.T) {
	d := newDirectory()
	for query, want := range map[string]string{
		"i-3 A db":                           "10.9.255.1",
		"i-3 A db.internal":                  "10.9.255.1",
		"i-3 A Db.SHOP.internal":             "10.9.255.1",
		"i-3 A db.example":                   "10.9.255.1",
		"i-4 A db.example":                   "unknown",
		"i-3 A my_sql":                       "10.9.255.1",
		"i-4 A db.internal":                  "10.9.255.3",
		"outside A db.shop.internal":         "10.9.255.1",
		"i-2 A db":                           "10.9.0.2",
		"i-2 A db.shop.internal":             "10.9.255.1",
		"i-3 A db-2":                         "10.9.0.2",
		"i-3 A 2.db.shop.internal":           "10.9.0.2",
		"i-3 A all.db.shop.internal":         "10.9.0.1",
		"i-3 SRV db":                         "0 1 5432 i-1.shop.internal.",
		"i-4 SRV _pg._tcp.db.shop.internal":  "0 1 5432 i-1.shop.internal.",
		"i-4 A i-1.shop.internal":            "10.9.0.1",
		"i-3 A _tcp.db.shop.internal":        "NOERROR",
		"i-3 AAAA db":                        "NOERROR",
		"i-3 A no.shop.internal":             "NXDOMAIN",
		"i-3 SRV _pg._tcp.no.shop.internal":  "NXDOMAIN",
		"i-3 PTR 2.0.9.10.in-addr.arpa":      "db-2.shop.internal.",
		"i-3 PTR 1.255.9.10.in-addr.arpa":    "db.shop.internal.",
		"i-3 PTR 7.7.9.10.in-addr.arpa":      "NXDOMAIN",
		"i-3 PTR 7.2.0.192.in-addr.arpa":     "unknown",
		"i-4 A app":                          "unknown",
		"i-1 DS app":                         "unknown",
		"i-3 A db.shop":                      "unknown",
		"i-3 A host.compute.internal":        "unknown",
		"i-3 SRV _ldap._tcp.db.example.test": "unknown",
	} {
		words := strings.Fields(query)
		reply := nameserver.Answer(d, d.Member(words[0]), question(words[2], dns.StringToType[words[1]]))
		if got := summary(reply); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
		switch {
		case reply == nil:
		case len(reply.Answer) == 0 && reply.Ns[0].(*dns.SOA).Minttl != 1:
			t.Errorf("%s: %s, want a lifetime of 1 s", query, reply.Ns)
		case len(reply.Answer) > 0 && !strings.HasPrefix(reply.Answer[0].String(), words[2]+".\t5\t"):
			t.Errorf("%s: %s, want the name as it was asked, for 5 s", query, reply.Answer)
		}
	}
}

func TestResolvConf_ForInstance(t *testing.T) {
	for name, c := range map[string]struct{ project, node, want string }{
		"no file":         {"shop", "", "search shop.internal\n"},
		"unknown project": {"", "search a.test", "search internal a.test\n"},
		"resolved":        {"shop", "nameserver 127.0.0.53\noptions edns0\nsearch .", "search shop.internal\noptions edns0\n"},
		"the last wins":   {"shop", "domain a.test\nsearch b.test c.test # d\n;search e", "search shop.internal b.test c.test\n"},
		"too long":        {"shop", "search a.test " + strings.Repeat("b.", 120), "search shop.internal a.test\n"},
	} {
		if got := nameserver.ParseResolvConf(c.node).ForInstance(c.project); got != "nameserver 127.0.0.11\n"+c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestReply_EmptyAnswersNameTheirZone(t *testing.T) {
	for name, want := range map[string]string{
		"db.prod.feed.internal": "feed.internal.",
		"DB.Prod.FEED.internal": "feed.internal.",
		"feed.internal":         "feed.internal.",
		"db.birdfeed.internal":  "internal.",
		"db.shop.internal":      "internal.",
		"db":                    "db.",
	} {
		for _, exists := range []bool{true, false} {
			reply := nameserver.Reply(question(name, dns.TypeAAAA), exists, nil)
			if got := reply.Ns[0].Header().Name; got != want {
				t.Errorf("%s has the SOA of %s, want %s", name, got, want)
			}
		}
	}
}
