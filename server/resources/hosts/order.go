package hosts

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
)

const (
	// probePatience is the time after which a name is ordered although its probe fails. Some routers cannot reach their
	// own public address.
	probePatience = 2 * time.Minute
	windowEvery   = 6 * time.Hour
	orderTime     = 3 * time.Minute
	deliveryPoll  = 25 * time.Millisecond
)

// backOff returns the pause after a number of failed orders in a row: 1, 4, 16, 64 and 256 minutes.
func backOff(failures int) time.Duration { return time.Minute << (2 * (min(max(failures, 1), 5) - 1)) }

// orderedCertificate returns a copy of the record of a name, or a new one.
func orderedCertificate(v View, name string) *certificate {
	if c := certificates.Get(v, name); c != nil {
		return new(*c)
	}
	return &certificate{
		HostCertificate: model.HostCertificate{Name: name, Names: []string{name}, Source: model.CertificateACME},
	}
}

func (r *Area) editRecord(ctx context.Context, name, reason string, edit func(*certificate)) error {
	return r.core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		c := orderedCertificate(v, name)
		edit(c)
		return certificates.Put(w, name, c, seal(pairOf(v, c)), reason)
	})
}

// maintainName takes the next step towards a fresh ACME certificate. It returns the time of the step after that, unless
// the record changes earlier.
func (r *Area) maintainName(ctx context.Context, name string) time.Time {
	c := orderedCertificate(r.core.View(), name)
	now := r.now()
	if c.hasOtherAuthority(r.directory()) {
		reset := func(c *certificate) { c.switchAuthority(r.directory()) }
		_ = r.editRecord(ctx, name, "the authority has changed", reset) // repeated after the pause
		return now.Add(10 * controller.RetryAfter)
	}
	waits := c.RetryAt != nil && now.Before(*c.RetryAt)
	switch {
	case c.validAt(now) && now.Before(*c.RenewAt) && c.Directory == r.directory() && !c.needsEarlierStart(now):
		return r.followRenewalWindow(ctx, c)
	case now.Before(c.earliestOrder()):
		return c.earliestOrder()
	case waits && !c.Misdirected:
		return *c.RetryAt
	case !r.awaitDelivery(ctx, name):
		return r.now().Add(2 * controller.RetryAfter)
	}
	probe := r.core.ACME.Probe(ctx, name, thumbprint(r.core.View()), "")
	var err error
	switch {
	case probe.Problem != "" && waits:
		return r.now().Add(min(max(now.Sub(c.ProblemSince)/4, 2*time.Second), time.Minute, c.RetryAt.Sub(now)))
	case probe.Problem != "" && c.RetryAt == nil:
		err = r.editRecord(ctx, name, "its name does not lead to this cluster", func(c *certificate) {
			c.setProblem(probe.Problem, now)
			c.Misdirected = true
			c.RetryAt = new(now.Add(probePatience))
		})
	default:
		err = r.placeOrder(ctx, name, probe)
	}
	if err != nil && ctx.Err() == nil {
		r.core.Logger.Warn("cannot store the state of a certificate; retrying", "name", name, "err", err)
	}
	return r.now().Add(10 * controller.RetryAfter)
}

// awaitDelivery waits until the nodes can answer the challenges of a name. It returns false if none does.
func (r *Area) awaitDelivery(ctx context.Context, name string) bool {
	if e, _ := r.feed.current(); e.table.Sites[name] == nil || !e.table.Sites[name].ACME {
		r.publishSites(map[string]bool{name: true})
	}
	for pause := deliveryPoll; ctx.Err() == nil && pause < deliveryTime; pause += pause / 2 {
		s := r.newSurvey(r.core.View())
		if delivered := s.isDelivered(name); delivered || len(s.serving)+s.starting == 0 {
			return delivered
		}
		delay.Sleep(ctx, pause)
	}
	return false
}

// placeOrder returns only the errors of commits. Those of the order are stored.
func (r *Area) placeOrder(ctx context.Context, name string, probe hostcert.Probe) error {
	err := r.editRecord(ctx, name, "ordered", func(c *certificate) {
		c.Orders = append(slices.Clone(c.Orders[max(len(c.Orders)-ordersPerHour+1, 0):]), r.now())
		c.OrderedFrom = r.directory()
		c.Failures++
		if c.Misdirected && probe.Problem == "" {
			c.Failures = 1
			c.Problem = ""
		}
		c.Misdirected = probe.Problem != ""
		c.RetryAt = new(base.Later(r.now().Add(backOff(c.Failures)), c.earliestOrder()))
	})
	if err != nil {
		return err
	}
	account := thumbprint(r.core.View())
	issued, pair, failure := r.obtainCertificate(ctx, name, probe)
	if errors.Is(failure, hostcert.ErrAccountGone) {
		if err := r.replaceAccount(ctx, account); err != nil {
			return err
		}
	}
	if failure != nil && thumbprint(r.core.View()) != account { // the next order may use the same challenge
		return r.editRecord(ctx, name, "the account was replaced", func(c *certificate) {
			c.Failures--
			c.RetryAt = new(r.now().Add(deliveryTime))
		})
	}
	if failure != nil {
		return r.storeFailure(ctx, name, probe, failure)
	}
	store := func(v View, w *Writes) error {
		before := orderedCertificate(v, name)
		issued.Orders = before.Orders
		issued.OrderedFrom = before.OrderedFrom
		issued.OtherHolds = before.OtherHolds
		return certificates.Put(w, name, issued, seal(pair), "issued")
	}
	// Authorities issue only a few certificates for a name, so this one is not given up.
	for r.core.MutateAsSystem(ctx, store) != nil && ctx.Err() == nil {
		delay.Sleep(ctx, controller.RetryAfter)
	}
	return ctx.Err()
}

func (r *Area) obtainCertificate(
	ctx context.Context, name string, probe hostcert.Probe,
) (*certificate, hostcert.Pair, error) {
	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	v := r.core.View()
	c := orderedCertificate(v, name)
	order := hostcert.Order{Name: name, AccountKey: unseal[hostcert.Pair](issuers.Row(v, acmeIssuer)).Key}
	// Every second attempt is made in another way, in case the first is the cause of the failures.
	usual := c.Failures%2 == 1
	sameAccount := c.Directory == r.directory() && c.NotBefore.After(accountReplacedAt(v))
	if former, err := pairOf(v, c).Parse(); err == nil && sameAccount && usual {
		order.Replaces = former.Leaf
	}
	if probe.OnlyTLS == usual {
		order.Present = func(ctx context.Context, challenge string) {
			r.setChallenge(name, challenge)
			r.awaitDelivery(ctx, name)
		}
		defer r.setChallenge(name, "")
	}
	pair, err := r.core.ACME.Order(ctx, order)
	if err != nil {
		return nil, pair, err
	}
	parsed, err := pair.Parse()
	if err != nil || parsed.Leaf.VerifyHostname(name) != nil || !r.now().Before(parsed.Leaf.NotAfter) {
		return nil, pair, errors.New("the authority has sent a certificate that is not valid for the name now")
	}
	issued := newCertificate(parsed.Leaf, model.CertificateACME)
	issued.Name = name
	issued.Directory = r.directory()
	return issued, pair, nil
}

func (r *Area) storeFailure(ctx context.Context, name string, probe hostcert.Probe, failure error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	problem := "the order has failed: " + failure.Error()
	if probe.Problem != "" {
		problem = probe.Problem + "; " + problem
	}
	return r.editRecord(ctx, name, "its order has failed", func(c *certificate) {
		c.setProblem(problem, r.now())
		if hold, ok := errors.AsType[*hostcert.HoldError](failure); ok {
			c.HoldUntil = hold.Until
		}
		c.Orders = append(slices.Clone(c.Orders[:max(len(c.Orders)-1, 0)]), r.now()) // authorities count from the end
		c.RetryAt = new(base.Later(r.now().Add(backOff(c.Failures)), c.earliestOrder()))
	})
}

// followRenewalWindow moves the renewal into the window that the authority suggests. It returns when to look again.
func (r *Area) followRenewalWindow(ctx context.Context, c *certificate) time.Time {
	now := r.now()
	pause := windowEvery
	var window hostcert.Window
	parsed, err := pairOf(r.core.View(), c).Parse()
	if err == nil {
		window, err = r.core.ACME.RenewalWindow(ctx, parsed.Leaf)
	}
	if !window.AskAgain.IsZero() {
		pause = min(max(window.AskAgain.Sub(now), time.Minute), 24*time.Hour)
	}
	span := min(window.End.Sub(window.Start), c.NotAfter.Sub(window.Start)/2)
	if err == nil && span > 0 && (c.RenewAt.Before(window.Start) || c.RenewAt.After(window.End)) {
		at := window.Start.Add(rand.N(span))
		err := r.editRecord(ctx, c.Name, "the authority has set the time of its renewal", func(c *certificate) {
			if c.RetryAt == nil { // otherwise an operator has just asked for it
				c.RenewAt = &at
			}
		})
		if err != nil {
			pause = time.Minute
		}
	}
	return now.Add(min(pause, c.RenewAt.Sub(now)))
}

// accountRest keeps the server from registering one account after the other at an authority that refuses them all.
const accountRest = 24 * time.Hour

func (c *certificate) hasOtherAuthority(directory string) bool {
	return c.OrderedFrom != "" && c.OrderedFrom != directory
}

// switchAuthority ends the back-off from another authority, and keeps its limit for a return to it.
func (c *certificate) switchAuthority(directory string) {
	if !c.hasOtherAuthority(directory) {
		return
	}
	holds := map[string]time.Time{}
	maps.Copy(holds, c.OtherHolds)
	holds[c.OrderedFrom] = c.earliestOrder()
	c.HoldUntil = holds[directory]
	delete(holds, directory)
	c.OtherHolds = holds
	c.OrderedFrom = directory
	c.Orders = nil
	c.Failures = 0
	c.RetryAt = nil
	c.Problem = ""
}

// accountReplacedAt returns the zero time for the first account.
func accountReplacedAt(v View) time.Time {
	return cmp.Or(issuers.Get(v, acmeIssuer), &issuer{}).ReplacedAt
}

// replaceAccount gives up the account with a thumbprint, unless it is new. The next order registers its successor.
func (r *Area) replaceAccount(ctx context.Context, former string) error {
	key, next, err := r.core.ACME.NewAccount()
	if err != nil {
		return err
	}
	defer r.publishSites(nil)
	return r.core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		if thumbprint(v) != former || r.now().Sub(accountReplacedAt(v)) < accountRest {
			return nil
		}
		account := &issuer{Thumbprint: next, ReplacedAt: r.now()}
		return issuers.Put(w, acmeIssuer, account, seal(hostcert.Pair{Key: key}), "its account was deactivated")
	})
}
