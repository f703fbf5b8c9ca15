package hosts

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
)

// publisher turns changes of the state into tables.
type publisher struct {
	*Area
	queue controller.Queue[string]
	due   time.Time // of the next table without a change
}

func (p *publisher) publishChanges(ctx context.Context) time.Duration {
	work := p.queue.Take(ctx, p.core.Hub)
	published, _ := p.feed.current()
	matters := func(c *model.Change) bool {
		return isOwnKind(c) || len(published.table.Sites) > 0 &&
			(c.App != nil || c.Node != nil || c.Service != nil && c.Service.RequestsFixedPort())
	}
	now := p.now()
	if work.All || !now.Before(p.due) || slices.ContainsFunc(work.Changes, matters) {
		p.publishTable()
		p.requests.forgetRemovedApps(p.core.View())
		p.core.CommitIfChanged(ctx, deleteOrphanedHosts)
		p.due = now.Add(controller.FullPassEvery)
		for _, c := range newStock(p.core.View(), now).own { // at its end, another certificate may take its place
			if c.validAt(now) && c.NotAfter.Before(p.due) {
				p.due = *c.NotAfter
			}
		}
	}
	return p.due.Sub(now)
}

func (r *Area) publishTable() {
	r.feed.building.Lock()
	defer r.feed.building.Unlock()
	v := r.core.View()
	r.feed.publish(v, r.buildTable(v), r.now())
}

// setChallenge publishes the certificate of a TLS-ALPN-01 challenge, or withdraws it if that is empty.
func (r *Area) setChallenge(name, challenge string) {
	r.feed.building.Lock()
	r.feed.challenges[name] = challenge
	if challenge == "" {
		delete(r.feed.challenges, name)
	}
	r.feed.building.Unlock()
	r.publishTable()
}

func (r *Area) buildTable(v View) *routing.Table {
	t := &routing.Table{Sites: map[string]*routing.Site{}}
	t.Thumbprint = thumbprint(v)
	stock := newStock(v, r.now())
	for h := range liveHosts(v, "") {
		if isConsole(h) {
			if r.core.Keyless {
				continue
			}
			t.ConsoleSecret = secretsOf(v, h.Name).Console
		}
		site := t.Sites[h.Name]
		if site == nil {
			pair := pairOf(v, stock.best(h.Name))
			site = &routing.Site{Name: h.Name, Chain: pair.Chain, Key: pair.Key}
			site.Challenge = r.feed.challenges[h.Name]
			site.ACME = t.Thumbprint != "" && stock.source(h.Name) == model.CertificateACME && r.refusal(h.Name) == ""
			t.Sites[h.Name] = site
		}
		site.Routes = append(site.Routes, routeOf(v, h))
	}
	for _, site := range t.Sites {
		slices.SortStableFunc(site.Routes, func(a, b routing.Route) int { return len(b.Path) - len(a.Path) })
	}
	return t
}

func routeOf(v View, h *model.Host) routing.Route {
	route := routing.Route{
		Path:       h.Path,
		StripPath:  h.StripPath,
		App:        string(h.AppID),
		RedirectTo: h.RedirectTo,
		Console:    isConsole(h),
		AllowHTTP:  h.AllowHTTP,
		Users:      secretsOf(v, keyOf(h)).Users,
	}
	for _, text := range h.AllowFrom {
		network, _ := netip.ParsePrefix(text) // an invalid one contains no address
		route.AllowFrom = append(route.AllowFrom, network)
	}
	if a := v.App(h.AppID); a != nil {
		route.LogKey = a.AccessLogKey()
		route.Stopped = isStopped(a)
		addTargets(v, &route, h, a)
	}
	addRules(v, &route, h)
	return route
}
