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

	"github.com/muster-cloud/muster/internal/externalcheck"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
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
	}
	for range 8 {
		arguments = append(arguments, "--txt-record=large.example,"+strings.Repeat("x", 250))
	}
	server := exec.CommandContext(t.Context(), "dnsmasq", arguments...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for delay.Sleep(ctx, 10*time.Millisecond) {
		if conn, err := net.Dial("tcp", endpoint); err == nil {
			_ = conn.Close()
			return endpoint
		}
	}
	t.Fatal("dnsmasq does not listen")
	return ""
}

func TestDNS_AsksDnsmasq(t *testing.T) {
	endpoint := startDnsmasq(t)
	const lacks = "CRITICAL CONTENT"
	for name, c := range map[string]struct{ query, record, body, want, output string }{
		"an address":         {"shop.example", "", "198.51.100.1", passes, "answered in"},
		"another address":    {"shop.example", "", "198.51.100.2", lacks, "no A record contains"},
		"a longer address":   {"far.example", "", "198.51.100.2", lacks, "no A record contains"},
		"only in its name":   {"shop.example", "", "shop", lacks, "no A record contains"},
		"through an alias":   {"www.example", "A", "", passes, ""},
		"a mail server":      {"shop.example.", "MX", "MAIL.example", passes, ""},
		"a reverse lookup":   {"198.51.100.1", "PTR", "shop.example", passes, ""},
		"a missing record":   {"shop.example", "AAAA", "", lacks, "no AAAA record"},
		"a missing name":     {"gone.example", "", "", lacks, "NXDOMAIN"},
		"a foreign name":     {"shop.test", "", "", lacks, "REFUSED"},
		"a truncated answer": {"large.example", "TXT", "last", passes, ""},
	} {
		t.Run(name, func(t *testing.T) {
			check := model.Check{Kind: model.DNSCheck, Query: c.query, Record: c.record, Body: c.body}
			wantResult(t, run(site(endpoint, check)), c.want, c.output)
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
