package credentials

import (
	"context"
	"log/slog"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Renewer is an optional ability of an agent.Registry: it renews a node's certificate. *client.Client implements it.
type Renewer interface {
	RenewCertificate(ctx context.Context, csr string) (*model.Certificates, error)
}

const (
	// renewLook is the interval at which the wall clock is checked, because timers do not follow it.
	renewLook = time.Hour
	// renewPause is the maximum pause between attempts. Ten days remain for them.
	renewPause = time.Hour
	// renewLeast is the minimum time between two renewals, whatever the clocks say.
	renewLeast = time.Minute
)

// KeepRenewed renews the node's certificate after two thirds of its lifetime, until ctx ends. The agent presents the
// new one in all later calls from the server. random varies the pauses after failures; nil: math/rand/v2's.
func (c *Credentials) KeepRenewed(ctx context.Context, registry Renewer, random func() float64, log *slog.Logger) {
	p := loop.NewPauses(random)
	for wait := c.untilRenewal(); delay.Sleep(ctx, wait); {
		if wait = c.untilRenewal(); wait > 0 {
			continue
		}
		err := c.renewOnce(ctx, registry)
		switch {
		case err == nil:
			log.Info("the node has a new certificate")
			p.Reset()
			wait = max(c.untilRenewal(), renewLeast)
			continue
		case ctx.Err() != nil:
			return
		}
		wait = min(p.Next(), renewPause)
		log.Warn("the node's certificate was not renewed", "err", err, "again_in", wait)
	}
}

// untilRenewal returns how long to wait before the next check. A certificate that is not valid yet was issued with a
// wrong clock, and is renewed now. Without TLS, the check is repeated, because the server may change to TLS later.
func (c *Credentials) untilRenewal() time.Duration {
	if !c.Secure() {
		return renewLook
	}
	own, err := c.own()
	if err != nil || time.Now().Before(own.Leaf.NotBefore) {
		return 0
	}
	return min(max(time.Until(auth.RenewAt(own.Leaf)), 0), renewLook)
}

func (c *Credentials) renewOnce(ctx context.Context, registry Renewer) error {
	csr, err := auth.NewRequest(c.key)
	if err != nil {
		return err
	}
	issued, err := registry.RenewCertificate(ctx, csr)
	if err != nil {
		return err
	}
	if err := c.keep(*issued); err != nil {
		return err
	}
	c.updateCopy()
	return nil
}
