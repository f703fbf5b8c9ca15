package server_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// resolve returns the code of a reply, and the data of its records in sorted order.
func resolve(t *testing.T, network, address, name string, kind uint16) string {
	t.Helper()
	c := dns.Client{Net: network, Timeout: time.Minute}
	reply, _, err := c.Exchange(new(dns.Msg).SetQuestion(name+".", kind), address)
	if err != nil {
		t.Fatal(err)
	}
	var data []string
	for _, record := range reply.Answer {
		data = append(data, ", "+strings.TrimPrefix(record.String(), record.Header().String()))
	}
	slices.Sort(data)
	return dns.RcodeToString[reply.Rcode] + strings.Join(data, "")
}

func TestDNS_AnswersOutsiders(t *testing.T) {
	t.Parallel()
	address := testport.Address(t)
	s := open(t, server.Options{DNSListen: address})
	defer run(t, s)()
	c := connect(t, s)
	register(t, c, "127.0.0.1", 1)
	for addr, priority := range map[string]int{"192.0.2.1": 5, "192.0.2.2": 9} {
		in := model.RegisterInput{Cluster: "Prod", Protocol: "http", Service: "api", Address: addr, Port: new(81), Priority: &priority}
		if _, err := c.Register(t.Context(), in); err != nil {
			t.Fatal(err)
		}
	}
	in := model.DeployAppInput{Project: "shop", Name: "db", Replicas: new(0), AppSettings: model.AppSettings{Command: []string{"x"}}}
	if _, err := c.DeployApp(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the app has its name", func() bool {
		return resolve(t, "udp", address, "db.shop.internal", dns.TypeA) == "NOERROR, 10.213.255.1"
	})
	const both = "NOERROR, 5 1 81 c0000201.api.prod.feed.internal., 9 1 81 c0000202.api.prod.feed.internal."
	for _, test := range []struct {
		name string
		kind uint16
		want string
	}{
		{"api.PROD.feed.internal", dns.TypeA, "NOERROR, 192.0.2.1"},
		{"api.prod.feed.internal", dns.TypeAAAA, "NOERROR"},
		{"api.prod.feed.internal", dns.TypeSRV, both},
		{"_http._tcp.api.prod.feed.internal", dns.TypeSRV, both},
		{"_ftp._tcp.api.prod.feed.internal", dns.TypeSRV, "NXDOMAIN"},
		{"c0000202.api.prod.feed.internal", dns.TypeA, "NOERROR, 192.0.2.2"},
		{"prod.feed.internal", dns.TypeA, "NOERROR"},
		{"db.blog.internal", dns.TypeA, "NXDOMAIN"},
		{"example.org", dns.TypeA, "REFUSED"},
	} {
		for _, network := range []string{"udp", "tcp"} {
			if got := resolve(t, network, address, test.name, test.kind); got != test.want {
				t.Errorf("%s over %s: %q, want %q", test.name, network, got, test.want)
			}
		}
	}
	for _, bad := range []string{address, "5353", "127.0.0.1:0"} {
		_, err := server.Open(t.Context(), server.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", DNSListen: bad})
		if model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "dns-listen") {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
