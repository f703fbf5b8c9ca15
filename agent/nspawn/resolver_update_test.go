package nspawn_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// TestResolver_FollowsTheHost has the name servers of the host change while machines run.
func TestResolver_FollowsTheHost(t *testing.T) {
	h := newHost(t)
	conf := filepath.Join(t.TempDir(), "resolv.conf")
	open := func() *nspawn.Driver { // as each next agent
		return nspawn.New(nspawn.Options{StateDir: h.state, CgroupPrefix: h.prefix + "group", Launcher: testLauncher(), ResolvConf: conf})
	}
	host := func(text string) {
		t.Helper()
		if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	inside := func(m driver.Spec, command string) string {
		t.Helper()
		var out bytes.Buffer
		if _, err := open().Exec(t.Context(), driver.ExecSpec{Machine: m.Machine, User: "0", Command: []string{"sh", "-c", command}}, driver.Streams{Stdout: &out}); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	host("") // as on a host that has just started, without a network yet
	early := h.spec("early", "exec sleep 1000")
	run(t, open(), early)
	host("nameserver 192.0.2.1\n")
	usual, own, odd := h.spec("usual", "exec sleep 1000"), h.spec("own", "exec sleep 1000"), h.spec("odd", "exec sleep 1000")
	for _, m := range []driver.Spec{usual, own, odd} {
		run(t, open(), m)
	}
	inside(own, "echo nameserver 192.0.2.99 >/etc/resolv.conf")
	if got, err := open().NameServers(t.Context(), own.Machine); len(got) != 1 || got[0] != "192.0.2.99" {
		t.Errorf("NameServers: %v, %v", got, err)
	}
	inside(odd, "rm /etc/resolv.conf && mkfifo /etc/resolv.conf")
	for _, now := range []string{"nameserver 192.0.2.2\n", "", "nameserver 192.0.2.3\n", "nameserver 192.0.2.1\n"} {
		host(now)
		if err := open().UpdateResolvers(t.Context()); err != nil {
			t.Fatal(err)
		}
		if now == "" { // what was there may come back
			now = "nameserver 192.0.2.2\n"
		}
		for _, m := range []driver.Spec{early, usual} {
			if got := inside(m, "cat /etc/resolv.conf; stat -c %a /etc/resolv.conf"); got != now+"644\n" {
				t.Errorf("machine %s has %q, want %q", m.Hostname, got, now)
			}
		}
		if got := inside(own, "cat /etc/resolv.conf"); got != "nameserver 192.0.2.99\n" {
			t.Errorf("a machine that had set its own name servers has %q", got)
		}
	}
	remove(t, open())
}
