package check

import (
	"context"
	"net/netip"
	"time"

	"github.com/muster-cloud/muster/model"
)

// tcp opens a connection and closes it.
func (p *Probe) tcp(ctx context.Context, c model.Check) Outcome {
	began := time.Now()
	if at, err := netip.ParseAddrPort(p.address(c)); err != nil || p.AcceptsAtOnce == nil || !p.AcceptsAtOnce(at) {
		conn, err := p.dial(ctx, "tcp", p.address(c))
		if err != nil {
			return failed(err)
		}
		defer conn.Close()
	}
	return Outcome{model.CheckOK, "connected to " + p.address(c) +
		" in " + time.Since(began).Round(time.Microsecond).String()}
}
