package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/outage"
	"github.com/muster-cloud/muster/internal/net/routing"
)

// monitor watches a route to an app. It outlasts changes of the table.
type monitor struct {
	outage.Monitor
	monitorKey
	pool poolKey // in the newest table; guarded by Proxy.mu
}

type monitorKey struct {
	host, app string
	isAuth    bool
}

// newMonitors returns a monitor for each route to an app, including those of forward authentication.
func newMonitors(t *routing.Table, before map[*routing.Route]*monitor) map[*routing.Route]*monitor {
	known := map[monitorKey]*monitor{}
	for _, m := range before {
		known[m.monitorKey] = m
	}
	all := map[*routing.Route]*monitor{}
	add := func(host string, r *routing.Route, settings outage.Route) {
		key := monitorKey{host, r.App, settings.IsAuth}
		all[r] = known[key]
		if all[r] == nil {
			all[r] = &monitor{monitorKey: key}
		}
		all[r].SetRoute(settings)
	}
	for _, site := range t.Sites {
		for k := range site.Routes {
			r := &site.Routes[k]
			if !r.Console && r.RedirectTo == "" {
				add(site.Name+r.Path, r, outage.Route{Longer: pathsBelow(site, r), AllowHTTP: r.AllowHTTP})
			}
			if r.Rules.Auth != nil {
				add(site.Name+r.Path, &r.Rules.Auth.Route, outage.Route{IsAuth: true})
			}
		}
	}
	return all
}

// pathsBelow returns the paths that other routes of a site take from a route.
func pathsBelow(site *routing.Site, r *routing.Route) (paths []string) {
	for k := range site.Routes {
		if path := site.Routes[k].Path; strings.HasPrefix(path, r.Path+"/") {
			paths = append(paths, path)
		}
	}
	return paths
}

// RoundTrip sends the request to a backend, and shows the result to the monitor of its route.
func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	m := x.table.monitors[x.route]
	if m == nil || x.route.Stopped {
		return x.sendToPool(r)
	}
	front := outage.Front{Host: cmp.Or(x.host, r.Host), GRPC: isGRPC(r)}
	if x.route.StripPath {
		front.Prefix = x.route.Path
	} else {
		front.Path = x.route.Path
	}
	return m.Send(&x.visit, r, front, x.sendToPool)
}

// CheckHosts returns the hosts whose requests keep failing, and probes those in doubt. Call it about once a second.
func (p *Proxy) CheckHosts(now time.Time) (found []routing.Outage) {
	t := p.table.Load()
	for r, m := range t.monitors {
		if r.Stopped {
			m.ForgetFaults()
			continue
		}
		if fault := m.Check(now, t.poolOf(r).listReplicas); fault.Cause != "" {
			found = append(found, routing.Outage{Host: m.host, App: m.app, Fault: fault, Onset: m.Onset()})
		}
	}
	slices.SortFunc(found, func(a, b routing.Outage) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.App, b.App), cmp.Compare(a.Cause, b.Cause))
	})
	return found
}

// Memory has what the monitors have learnt, by their routes.
type Memory map[string]outage.Memory

func (k monitorKey) storedName() string { return fmt.Sprintf("%s %s %t", k.host, k.app, k.isAuth) }

// ExportMemory returns what the next process needs to notice the same outages.
func (p *Proxy) ExportMemory() Memory {
	all := Memory{}
	for _, m := range p.table.Load().monitors {
		all[m.storedName()] = m.ExportMemory()
	}
	return all
}

// RestoreMemory continues from ExportMemory. Call it after ApplyRoutes, and before the first request.
func (p *Proxy) RestoreMemory(all Memory) {
	for _, m := range p.table.Load().monitors {
		if memory, ok := all[m.storedName()]; ok {
			m.RestoreMemory(memory)
		}
	}
}

func (p *pool) listReplicas() (all []outage.Replica) {
	for _, b := range *p.backends.Load() {
		all = append(all, b)
	}
	return all
}

func (b *backend) Name() string {
	replica, _, _ := strings.Cut(b.name, "/")
	return replica
}

func (b *backend) Answers() uint32 { return b.answers.Load() }

func (b *backend) Probe(r *http.Request, http2 bool) (*http.Response, error) {
	r.URL.Scheme = b.scheme
	r.URL.Host = b.address
	if http2 {
		return b.grpc.RoundTrip(r)
	}
	return b.plain.RoundTrip(r)
}
