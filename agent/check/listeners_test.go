package check_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

func TestProbe_SaysWhereTheProgramListens(t *testing.T) {
	closed := netip.MustParseAddrPort(testport.Address(t))
	fill := strings.NewReplacer("PORT", fmt.Sprint(closed.Port())).Replace
	for listeners, want := range map[string]string{
		"":                            "",
		"0.0.0.0:PORT":                "",
		"0.0.0.0:81 [::]:81 [::1]:82": "the program listens on port 81 and [::1]:82, not on port PORT",
		"0.0.0.0:81 [::1]:PORT":       "the program listens only on [::1]:PORT: make it listen on 0.0.0.0:PORT",
	} {
		p := check.Probe{Addr: closed.Addr(), Port: int(closed.Port())}
		p.Listeners = func(context.Context) (all []netip.AddrPort, _ error) {
			for _, text := range strings.Fields(fill(listeners)) {
				all = append(all, netip.MustParseAddrPort(text))
			}
			return all, nil
		}
		for _, c := range []model.Check{{Kind: model.TCPCheck}, {Kind: model.HTTPCheck}} {
			if o := p.Run(t.Context(), c); o.Status != model.CheckCritical || check.ListensElsewhere(o.Output) != fill(want) {
				t.Errorf("%s with %q: %+v", c.Kind, listeners, o)
			}
		}
	}
}
