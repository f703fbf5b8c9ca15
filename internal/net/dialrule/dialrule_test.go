package dialrule_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/net/dialrule"
	"github.com/muster-cloud/muster/model"
)

func TestCheck(t *testing.T) {
	protected := []netip.Prefix{netip.MustParsePrefix("10.213.0.0/16"), netip.MustParsePrefix("192.0.2.1/32")}
	for _, c := range []struct {
		addresses       string
		operator, admin model.Code
	}{
		{"10.0.0.6 192.0.2.2 2001:db8::1 fd00::1 ::ffff:10.0.0.6", "", ""},
		{"127.0.0.1 127.9.9.9 ::1 ::ffff:127.0.0.1 10.213.4.2 192.0.2.1 ::ffff:192.0.2.1 64:ff9b::c000:201", model.Forbidden, ""},
		{"169.254.0.7 ::ffff:169.254.0.7 64:ff9b::a9fe:7 fe80::1 fe80::1%eth0 fd00:ec2::254", model.Invalid, model.Invalid},
		{"0.0.0.0 0.1.2.3 :: 224.0.0.1 ff02::1 255.255.255.255", model.Invalid, model.Invalid},
	} {
		for address := range strings.FieldsSeq(c.addresses) {
			for byAdmin, want := range map[bool]model.Code{false: c.operator, true: c.admin} {
				if err := dialrule.Check(netip.MustParseAddr(address), byAdmin, protected); model.CodeOf(err) != want {
					t.Errorf("Check(%s, byAdmin %t) = %v, want %q", address, byAdmin, err, want)
				}
			}
		}
	}
}

func TestRedirects(t *testing.T) {
	first := netip.MustParseAddrPort("127.0.0.1:8080")
	for target, want := range map[string]bool{
		"127.0.0.1:8080": true, "127.0.0.1:80": true, "[::ffff:127.0.0.1]:443": true,
		"127.0.0.1:9000": false, "127.0.0.2:8080": false, "[::1]:80": false,
	} {
		if got := dialrule.KeepsRights(first, netip.MustParseAddrPort(target)); got != want {
			t.Errorf("KeepsRights for %s = %t", target, got)
		}
	}
	public, private := "192.0.2.1 2001:db8::1", "10.0.0.1 172.16.0.1 100.64.0.1 127.0.0.1 ::1 fd00::1 fe80::1 64:ff9b::a00:1"
	for from := range strings.FieldsSeq(public + " " + private) {
		for to := range strings.FieldsSeq(public + " " + private) {
			want := slices.Contains(strings.Fields(public), from) && slices.Contains(strings.Fields(private), to)
			if got := dialrule.LeadsInside(netip.MustParseAddr(from), netip.MustParseAddr(to)); got != want {
				t.Errorf("LeadsInside(%s, %s) = %t", from, to, got)
			}
		}
	}
}
