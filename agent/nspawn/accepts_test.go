package nspawn_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestAcceptsAtOnce_OnlyAtOpenPortsInside(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := run(t, d, h.spec("a", "exec httpd -f -p 8080")).Spec
	open := netip.MustParseAddrPort(strings.TrimSuffix(spec.Addr, "/24") + ":8080")
	for began := time.Now(); !d.AcceptsAtOnce(spec.Machine, open); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("the open port does not accept")
		}
	}
	ofNode, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ofNode.Close()
	for _, machine := range []string{spec.Machine, "absent"} {
		if d.AcceptsAtOnce(machine, netip.MustParseAddrPort(ofNode.Addr().String())) {
			t.Errorf("a port of the node counts for the machine %s", machine)
		}
	}
	if _, err := d.Stop(t.Context(), spec.Machine, 0); err != nil {
		t.Fatal(err)
	}
	if d.AcceptsAtOnce(spec.Machine, open) {
		t.Error("a stopped machine accepts")
	}
	remove(t, d)
}
