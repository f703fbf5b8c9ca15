package hosts

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
)

const parallelNames = 8

// renewer decides when each name needs work. It issues internal certificates itself, and leaves ACME to workers.
type renewer struct {
	*Area
	queue   controller.Queue[string] // the names whose workers have ended
	due     time.Time                // of the next pass over all names
	passAt  time.Time                // of the last pass
	waiting []string                 // names for which no worker was free
	workers *sync.WaitGroup
	wake    chan struct{}

	mu      sync.Mutex
	pauses  map[string]pause
	working int
}

// pause delays the next work on a name, unless its record changes.
type pause struct {
	until    time.Time
	revision int64 // of the record
	working  bool
}

func (n *renewer) renewCertificates(ctx context.Context) time.Duration {
	work := n.queue.Take(ctx, n.core.Hub)
	now := n.now()
	n.noticeClockStep(now)
	if !work.All && len(work.Keys) == 0 && now.Before(n.due) && !slices.ContainsFunc(work.Changes, isOwnKind) {
		return n.due.Sub(now)
	}
	stock := newStock(n.core.View(), now)
	if work.All || !now.Before(n.due) || slices.ContainsFunc(work.Changes, affectsAll) {
		n.due = now.Add(controller.FullPassEvery)
		n.forgetPauses(now)
		work.Keys = allNames(stock.view)
		for _, c := range certificates.From(stock.view, "") {
			work.Keys[c.Name] = true
		}
	}
	addChangedNames(stock.view, work.Changes, work.Keys)
	for _, name := range n.waiting {
		work.Keys[name] = true
	}
	internal, public := n.selectNames(stock, work.Keys)
	err := n.extendRoot(ctx)
	if err == nil {
		err = n.issueInternal(ctx, internal)
	}
	if err == nil && len(public) > 0 {
		err = n.ensureAccount(ctx)
	}
	if err == nil {
		n.startWorkers(ctx, public)
	} else if ctx.Err() == nil {
		n.core.Logger.Warn("cannot store certificates; retrying", "err", err)
		n.schedulePass(now.Add(controller.RetryAfter))
	}
	n.core.CommitStep(ctx, "delete expired certificates", func(v View, w *Writes) error { return n.deleteExpired(v, w, work.Keys) })
	return n.due.Sub(now)
}

// noticeClockStep has all names examined if the clock was set back, because their certificates may not be valid yet.
func (n *renewer) noticeClockStep(now time.Time) {
	isSetBack := now.Add(clockTolerance).Before(n.passAt)
	n.passAt = now
	if !isSetBack {
		return
	}
	n.due = now
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.pauses, func(_ string, p pause) bool { return !p.working })
}

func (n *renewer) schedulePass(at time.Time) {
	if at.Before(n.due) {
		n.due = at
	}
}

// selectNames returns the internal names that are due, and all names for ACME: first those without a certificate.
func (n *renewer) selectNames(s stock, names map[string]bool) (internal, public []string) {
	var served []string
	seen := map[string]bool{}
	for h := range liveNamed(s.view, names) {
		if seen[h.Name] {
			continue
		}
		seen[h.Name] = true
		switch c, source := s.best(h.Name), s.source(h.Name); {
		case source == model.CertificateOwn:
			n.schedulePass(*c.NotAfter)
		case source == model.CertificateInternal:
			if !c.validAt(s.now) || c.isEarlyAt(s.now) || !s.now.Before(*c.RenewAt) {
				internal = append(internal, h.Name)
			}
		case n.refusal(h.Name) != "":
		case c.validAt(s.now):
			served = append(served, h.Name)
		default:
			public = append(public, h.Name)
		}
	}
	return internal, append(public, served...)
}

// extendRoot makes the internal authority valid now, if it was created under a wrong clock.
func (n *renewer) extendRoot(ctx context.Context) error {
	root := unseal[hostcert.Pair](issuers.Row(n.core.View(), internalIssuer))
	if root.Key == "" {
		return nil
	}
	extended, err := hostcert.ExtendAuthority(root, n.now())
	if err != nil || extended == root {
		return err
	}
	return n.core.MutateAsSystem(ctx, func(_ View, w *Writes) error {
		return issuers.Put(w, internalIssuer, &issuer{Root: extended.Chain}, seal(extended), "it was not valid now")
	})
}

// issueInternal creates the authority with the first certificate.
func (n *renewer) issueInternal(ctx context.Context, names []string) (err error) {
	if len(names) == 0 {
		return nil
	}
	root := unseal[hostcert.Pair](issuers.Row(n.core.View(), internalIssuer))
	if root.Key == "" {
		if root, err = hostcert.NewAuthority(n.now()); err != nil {
			return err
		}
		if root, err = n.storeIssuer(ctx, internalIssuer, &issuer{Root: root.Chain}, root); err != nil {
			return err
		}
	}
	issued := map[*certificate]hostcert.Pair{}
	for _, name := range names {
		pair, err := root.Issue(n.now(), name)
		if err != nil {
			return err
		}
		parsed, err := pair.Parse()
		if err != nil {
			return err
		}
		issued[newCertificate(parsed.Leaf, model.CertificateInternal)] = pair
	}
	return n.core.MutateAsSystem(ctx, func(_ View, w *Writes) error {
		for c, pair := range issued {
			if err := certificates.Put(w, c.key(), c, seal(pair), "issued"); err != nil {
				return err
			}
		}
		return nil
	})
}

func (n *renewer) ensureAccount(ctx context.Context) error {
	if thumbprint(n.core.View()) != "" {
		return nil
	}
	key, thumbprint, err := n.core.ACME.NewAccount()
	if err == nil {
		_, err = n.storeIssuer(ctx, acmeIssuer, &issuer{Thumbprint: thumbprint}, hostcert.Pair{Key: key})
	}
	return err
}

// storeIssuer never replaces an issuer. It returns the stored pair.
func (n *renewer) storeIssuer(ctx context.Context, key string, o *issuer, pair hostcert.Pair) (hostcert.Pair, error) {
	err := n.core.MutateAsSystem(ctx, func(v View, w *Writes) error {
		if issuers.Row(v, key) != nil {
			return nil
		}
		return issuers.Put(w, key, o, seal(pair), "created")
	})
	return unseal[hostcert.Pair](issuers.Row(n.core.View(), key)), err
}

func (n *renewer) forgetPauses(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.pauses, func(_ string, p pause) bool { return !p.working && !now.Before(p.until) })
}

func (n *renewer) startWorkers(ctx context.Context, names []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	v := n.core.View()
	now := n.now()
	n.waiting = nil
	for _, name := range names {
		revision := base.ValueOrZero(certificates.Row(v, name)).Revision
		switch p, paused := n.pauses[name]; {
		case p.working:
		case paused && p.revision == revision && now.Before(p.until):
			n.schedulePass(p.until)
		case n.working < parallelNames:
			n.working++
			n.pauses[name] = pause{working: true}
			n.workers.Go(func() { n.finishWork(name, pause{until: n.maintainName(ctx, name), revision: revision}) })
		default:
			n.waiting = append(n.waiting, name)
		}
	}
}

func (n *renewer) finishWork(name string, p pause) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.working--
	n.pauses[name] = p
	n.queue.Add(name)
	controller.Wake(n.wake)
}

// deleteExpired lets a certificate outlive its hosts while it is valid, so that they can return without an order.
func (n *renewer) deleteExpired(v View, w *Writes, names map[string]bool) error {
	now := n.now()
	for name := range names {
		c := certificates.Get(v, name)
		if c != nil && !c.validAt(now) && now.After(c.backOffEnds()) && len(hostsNamed(v, name)) == 0 {
			certificates.Delete(v, w, name, "no domain needs it")
		}
	}
	for key, c := range certificates.Tagged(v, state.UsersOwn) {
		if c.isInterim() && !c.validAt(now) && !newStock(v, now).isUsed(key) {
			certificates.Delete(v, w, key, "it has expired, and its domains have new certificates")
		}
	}
	return nil
}
