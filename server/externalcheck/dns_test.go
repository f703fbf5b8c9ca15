package externalcheck_test

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/externalcheck"
)

// startDnsmasq returns the address of a name server that knows only its own records.
func startDnsmasq(t *testing.T) string {
	listener := listen(t, "127.0.0.3")
	endpoint := listener.Addr().String()
	host, port, _ := net.SplitHostPort(endpoint)
	_ = listener.Close()
	arguments := []string{
		"--no-daemon", "--conf-file=" + os.DevNull, "--no-resolv", "--no-hosts", "--bind-interfaces",
		"--listen-address=" + host, "--port=" + port, "--local=/example/",
		"--host-record=shop.example,198.51.100.1", "--mx-host=shop.example,Mail.example,10", "--cname=www.example,shop.example",
		"--host-record=far.example,198.51.100.25", "--txt-record=large.example,last",
		`--txt-record=quoted.example,say "grüß" \065`,
	}
	for range 8 {
		arguments = append(arguments, "--txt-record=large.example,"+strings.Repeat("x", 250))
	}
	startServer(t, endpoint, "dnsmasq", arguments...)
	return endpoint
}

// startServer runs a program until the test ends, and waits until it listens.
func startServer(t *testing.T, endpoint, program string, arguments ...string) {
	server := exec.CommandContext(t.Context(), program, arguments...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for delay.Sleep(ctx, 10*time.Millisecond) {
		if conn, err := net.Dial("tcp", endpoint); err == nil {
			_ = conn.Close()
			return
		}
	}
	t.Fatal(program, " does not listen")
}

func TestDNS_AsksDnsmasq(t *testing.T) {
	tier.Require(t, tier.Full, "dnsmasq")
	endpoint := startDnsmasq(t)
	const lacks = "CRITICAL CONTENT"
	for name, c := range map[string]struct{ query, record, body, want, output string }{
		"an address":                  {"shop.example", "", "198.51.100.1", passes, "answered in"},
		"another address":             {"shop.example", "", "198.51.100.2", lacks, "no A record contains"},
		"a longer address":            {"far.example", "", "198.51.100.2", lacks, "no A record contains"},
		"only in its name":            {"shop.example", "", "shop", lacks, "no A record contains"},
		"through an alias":            {"www.example", "A", "", passes, ""},
		"a mail server":               {"shop.example.", "MX", "MAIL.example", passes, ""},
		"a reverse lookup":            {"198.51.100.1", "PTR", "shop.example", passes, ""},
		"a missing record":            {"shop.example", "AAAA", "", lacks, "no AAAA record"},
		"a missing name":              {"gone.example", "", "", lacks, "NXDOMAIN"},
		"a foreign name":              {"shop.test", "", "", lacks, "REFUSED"},
		"special characters":          {"quoted.example", "TXT", `say "grüß" \065`, passes, ""},
		"their escapes":               {"quoted.example", "TXT", `\195`, lacks, "no TXT record contains"},
		"an alias without the record": {"www.example", "AAAA", "", lacks, "no AAAA record"},
		"a truncated answer":          {"large.example", "TXT", "last", passes, ""},
	} {
		t.Run(name, func(t *testing.T) {
			check := model.Check{Kind: model.DNSCheck, Query: c.query, Record: c.record, Body: c.body}
			wantResult(t, run(site(endpoint, check)), c.want, c.output)
		})
	}
}

// serveDNS returns the address of a name server that answers each question with the flags and records of one message.
func serveDNS(t *testing.T, answer dns.Msg) string {
	conn := must(net.ListenPacket("udp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = conn.Close() })
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, question *dns.Msg) {
		_ = w.WriteMsg(answer.Copy().SetReply(question))
	})}
	go func() { _ = server.ActivateAndServe() }()
	return conn.LocalAddr().String()
}

func TestDNS_ALoneCNAMEPassesOnlyFromAnAuthority(t *testing.T) {
	const lacks = "CRITICAL CONTENT"
	alias := []dns.RR{must(dns.NewRR("www.example. CNAME shop.test."))}
	zone := []dns.RR{must(dns.NewRR("test. SOA ns.test. admin.test. 1 1 1 1 1"))}
	authoritative := dns.MsgHdr{Authoritative: true}
	recursive := dns.MsgHdr{Authoritative: true, RecursionAvailable: true}
	for name, c := range map[string]struct {
		answer             dns.Msg
		body, want, output string
	}{
		"an authority":             {dns.Msg{MsgHdr: authoritative, Answer: alias}, "", passes, "answered in"},
		"with a body":              {dns.Msg{MsgHdr: authoritative, Answer: alias}, "shop", lacks, "record=CNAME"},
		"without the alias":        {dns.Msg{MsgHdr: authoritative}, "", lacks, "no A record"},
		"it has the target's zone": {dns.Msg{MsgHdr: authoritative, Answer: alias, Ns: zone}, "", lacks, "no A record"},
		"it is also a resolver":    {dns.Msg{MsgHdr: recursive, Answer: alias}, "", lacks, "no A record"},
		"a cache":                  {dns.Msg{Answer: alias}, "", lacks, "no A record"},
	} {
		t.Run(name, func(t *testing.T) {
			check := model.Check{Kind: model.DNSCheck, Query: "www.example", Body: c.body}
			wantResult(t, run(site(serveDNS(t, c.answer), check)), c.want, c.output)
		})
	}
}

func TestDNS_TellsSilenceFromARefusal(t *testing.T) {
	deaf := must(net.ListenPacket("udp", "127.0.0.4:0"))
	checks := site(deaf.LocalAddr().String(), model.Check{Kind: model.DNSCheck, Query: "shop.example", Timeout: 600 * time.Millisecond})
	result, isSilent := runWith(externalcheck.New, checks)
	wantResult(t, result, "CRITICAL CONNECTION", "timed out")
	_ = deaf.Close()
	result, isSilentWhenClosed := runWith(externalcheck.New, checks)
	wantResult(t, result, "CRITICAL REFUSED")
	if !isSilent || isSilentWhenClosed {
		t.Errorf("silent = %t, and %t for a closed port; want true and false", isSilent, isSilentWhenClosed)
	}
}

func TestEachKind_AsksForPermission(t *testing.T) {
	endpoint := listen(t, "127.0.0.1").Addr().String()
	for _, rule := range model.CheckKinds() {
		if check := (model.Check{Kind: rule.Kind, Query: "shop.example"}); rule.External && check.Connects() {
			checks := site(endpoint, check)
			checks.Permit = func(context.Context, netip.Addr) error { return model.Errorf(model.Forbidden, "not there") }
			wantResult(t, run(checks), "CRITICAL FORBIDDEN", "not there")
		}
	}
}
