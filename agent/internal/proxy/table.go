package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
)

// Settings has what the node adds to the routes.
type Settings struct {
	HTTPPort, HTTPSPort int // for redirects
	TrustedProxies      []netip.Prefix
	Server              *url.URL    // for the routes to the console; nil: none
	ServerTLS           *tls.Config // nil: it speaks plain HTTP
}

// table has all that a request needs. It is replaced whole, and never modified.
type table struct {
	*routing.Table
	ruleState
	node     Settings
	console  *pool
	pools    map[poolKey]*pool
	monitors map[*routing.Route]*monitor
	// certificates parses each at its first use.
	certificates map[*routing.Site]func() (*tls.Certificate, error)
}

type poolKey struct {
	app      string
	port     int
	protocol routing.Protocol
	targets  string
}

func poolKeyOf(r *routing.Route) poolKey {
	key := poolKey{app: r.App, port: r.Port, protocol: r.Protocol}
	if len(r.Targets) > 0 {
		key.targets = fmt.Sprint(r.Targets)
	}
	return key
}

// poolOf returns nil for a redirect.
func (t *table) poolOf(r *routing.Route) *pool {
	if r.Console {
		return t.console
	}
	return t.pools[poolKeyOf(r)]
}

// findRoute returns the route for a host and a clean path, or nil.
func (t *table) findRoute(host, path string) *routing.Route {
	if site := t.Site(host); site != nil {
		return site.Route(path)
	}
	return nil
}

// Configure replaces the settings.
func (p *Proxy) Configure(s Settings) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := *p.table.Load()
	next.node = s
	next.console = newPool(&p.held)
	if s.Server != nil {
		address := net.JoinHostPort(s.Server.Hostname(), cmp.Or(s.Server.Port(), s.Server.Scheme))
		next.console.setBackends(map[string]endpoint{address: {name: "server", serverTLS: s.ServerTLS}})
	}
	p.table.Swap(&next).console.stopped.Store(true)
}

// ApplyRoutes changes routes and certificates.
func (p *Proxy) ApplyRoutes(u *routing.Update) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.table.Load()
	next := *before
	next.Table = before.After(u)
	next.ruleState = newRuleState(next.Table, before.ruleState)
	next.monitors = newMonitors(next.Table, before.monitors)
	next.certificates = map[*routing.Site]func() (*tls.Certificate, error){}
	for _, site := range next.Sites {
		if known := before.certificates[site]; known != nil {
			next.certificates[site] = known
		} else if site.Chain != "" {
			next.certificates[site] = sync.OnceValues(func() (*tls.Certificate, error) {
				return parseCertificate(site.Chain, site.Key)
			})
		}
	}
	unused := p.assignPools(&next, before)
	p.table.Store(&next)
	for _, gone := range unused {
		gone.stopped.Store(true)
		gone.setBackends(nil)
	}
}

// assignPools gives the next table a pool for each route to an app, and returns the pools that are left over.
func (p *Proxy) assignPools(next, before *table) (unused map[poolKey]*pool) {
	unused = maps.Clone(before.pools)
	for r := range next.monitors {
		delete(unused, poolKeyOf(r))
	}
	next.pools = map[poolKey]*pool{}
	for r, m := range next.monitors {
		key := poolKeyOf(r)
		found := cmp.Or(next.pools[key], before.pools[key])
		if found == nil {
			// A rollout that changes the port keeps the pool, or it would end the streams to unchanged replicas.
			if found = unused[m.pool]; found != nil && key.targets != m.pool.targets {
				delete(unused, m.pool)
			} else {
				found = newPool(&p.held)
			}
			found.route = r
			found.setBackends(p.backendsOf(r))
		}
		if found.stopped.Swap(r.Stopped) {
			found.outage.Store(nil)
		}
		next.pools[key] = found
		m.pool = key
	}
	return unused
}

// ApplyDirectory changes the replicas of apps.
func (p *Proxy) ApplyDirectory(u *directory.Update) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := map[string]bool{}
	ids := slices.Clone(u.GoneMembers)
	for _, m := range u.Members {
		changed[m.App] = true
		ids = append(ids, m.ID)
	}
	for _, id := range ids {
		if before := p.directory.Member(id); before != nil {
			changed[before.App] = true
		}
	}
	p.directory.Apply(u)
	for key, pool := range p.table.Load().pools {
		if u.Complete || changed[key.app] {
			p.limitStreams(pool)
			pool.setBackends(p.backendsOf(pool.route))
		}
	}
}

// limitStreams sets the end of the streams to replicas that are ending, so that these wait only for other requests.
func (p *Proxy) limitStreams(pool *pool) {
	app := p.directory.App(pool.route.App)
	if app == nil || app.StreamGrace == 0 {
		return
	}
	for _, b := range *pool.backends.Load() {
		if m := p.directory.Member(instanceOf(b.name)); m != nil && m.State == directory.Down {
			time.AfterFunc(app.StreamGrace, b.endStreams)
		}
	}
}

// instanceOf returns the id in the name of a backend.
func instanceOf(name string) string { return path.Base(name) }

// backendsOf returns the replicas of a route by address. A name includes the instance, as addresses are reused.
func (p *Proxy) backendsOf(r *routing.Route) map[string]endpoint {
	all := map[string]endpoint{}
	app := cmp.Or(p.directory.App(r.App), &directory.App{Name: r.App})
	for _, m := range p.directory.Backends(r.App) {
		target, differs := r.Targets[m.Release]
		if !differs {
			target = routing.Target{Port: r.Port, Protocol: r.Protocol}
		}
		if port := cmp.Or(target.Port, m.Port); port != 0 {
			address := netip.AddrPortFrom(m.Address, uint16(port))
			name := fmt.Sprintf("%s-%d/%s", app.Name, m.Number, m.ID)
			if m.App == m.ID { // the domain is the instance's own
				name = m.ID
			}
			all[address.String()] = endpoint{name: name, protocol: target.Protocol}
		}
	}
	return all
}

// CheckBackends returns ADDRESS:PORT of the replicas that are left out, and probes them again.
func (p *Proxy) CheckBackends() (leftOut []string) {
	for _, pool := range p.table.Load().pools {
		for _, b := range *pool.backends.Load() {
			if b.leftOut.Load() {
				leftOut = append(leftOut, b.address)
				b.scheduleProbe(0)
			}
		}
	}
	slices.Sort(leftOut)
	return slices.Compact(leftOut)
}
