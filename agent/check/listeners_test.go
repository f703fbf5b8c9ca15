package check_test

import (
	"context"
	"fmt"
	"net/netip"
	"testing"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
)

// If the port of a check refuses the connection, the output says where the program listens instead.
func TestProbe_SaysWhereTheProgramListens(t *testing.T) {
	closed := netip.MustParseAddrPort(testport.Address(t)) // a free port on 127.0.0.1: nothing listens there
	checkedPort := fmt.Sprint(closed.Port())
	for _, test := range []struct {
		name      string
		listensOn []string
		wantHint  string
	}{
		{
			name:     "nowhere",
			wantHint: "",
		},
		{
			name:      "on the checked port, which it has opened just after the refusal",
			listensOn: []string{"0.0.0.0:" + checkedPort},
			wantHint:  "",
		},
		{
			name:      "on other ports",
			listensOn: []string{"0.0.0.0:81", "[::]:81", "[::1]:82"},
			wantHint:  "the program listens on port 81 and [::1]:82, not on port " + checkedPort,
		},
		{
			name:      "on the checked port, but at another address",
			listensOn: []string{"0.0.0.0:81", "[::1]:" + checkedPort},
			wantHint: "the program listens only on [::1]:" + checkedPort +
				": make it listen on 0.0.0.0:" + checkedPort,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			probe := check.Probe{Addr: closed.Addr(), Port: int(closed.Port())}
			probe.Listeners = func(context.Context) (listeners []netip.AddrPort, _ error) {
				for _, address := range test.listensOn {
					listeners = append(listeners, netip.MustParseAddrPort(address))
				}
				return listeners, nil
			}

			for _, kind := range []model.CheckKind{model.TCPCheck, model.HTTPCheck} {
				outcome := probe.Run(t.Context(), model.Check{Kind: kind})

				if outcome.Status != model.CheckCritical {
					t.Errorf("%s: status = %s, want CRITICAL", kind, outcome.Status)
				}
				// ListensElsewhere extracts the hint from the output.
				if hint := check.ListensElsewhere(outcome.Output); hint != test.wantHint {
					t.Errorf("%s: the hint in %q is %q, want %q", kind, outcome.Output, hint, test.wantHint)
				}
			}
		})
	}
}
