package proxy

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"

	"github.com/muster-cloud/muster/internal/directory"
	"github.com/muster-cloud/muster/internal/routing"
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
	node    Settings
	console *pool
	pools   map[poolKey]*pool
	// certificates parses each at its first use.
	certificates map[*routing.Site]func() (*tls.Certificate, error)
}

type poolKey struct {
	app      string
	port     int
	protocol routing.Protocol
}

func poolKeyOf(r *routing.Route) poolKey { return poolKey{r.App, r.Port, r.Protocol} }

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
	next.console = newPool(upstream{tls: s.ServerTLS}, &p.held)
	if s.Server != nil {
		address := net.JoinHostPort(s.Server.Hostname(), cmp.Or(s.Server.Port(), s.Server.Scheme))
		next.console.setBackends(map[string]string{address: "server"})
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
	next.pools = map[poolKey]*pool{}
	next.certificates = map[*routing.Site]func() (*tls.Certificate, error){}
	for _, site := range next.Sites {
		if known := before.certificates[site]; known != nil {
			next.certificates[site] = known
		} else if site.Chain != "" {
			next.certificates[site] = sync.OnceValues(func() (*tls.Certificate, error) {
				return parseCertificate(site.Chain, site.Key)
			})
		}
		for _, r := range site.Routes {
			if !r.Console && r.RedirectTo == "" {
				p.addPool(&next, before, &r)
			}
			if r.Rules.Auth != nil {
				p.addPool(&next, before, &r.Rules.Auth.Route)
			}
		}
	}
	p.table.Store(&next)
	for key, gone := range before.pools {
		if next.pools[key] == nil {
			gone.stopped.Store(true)
			gone.setBackends(nil)
		}
	}
}

// addPool gives the next table the pool of a route.
func (p *Proxy) addPool(next, before *table, r *routing.Route) {
	key := poolKeyOf(r)
	found := cmp.Or(next.pools[key], before.pools[key])
	if found == nil {
		found = newPool(upstreamOf(r.Protocol), &p.held)
		found.setBackends(p.backendsOf(key))
	}
	if found.stopped.Swap(r.Stopped) {
		found.outage.Store(nil)
	}
	next.pools[key] = found
}

func upstreamOf(protocol routing.Protocol) upstream {
	if protocol == routing.HTTPS { // no authority vouches for the address of a replica
		return upstream{tls: &tls.Config{InsecureSkipVerify: true}}
	}
	return upstream{http2: protocol == routing.H2C}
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
			pool.setBackends(p.backendsOf(key))
		}
	}
}

// backendsOf returns the names of a pool's replicas by address. A name includes the instance, as addresses are reused.
func (p *Proxy) backendsOf(key poolKey) map[string]string {
	names := map[string]string{}
	app := cmp.Or(p.directory.App(key.app), &directory.App{Name: key.app})
	for _, m := range p.directory.Backends(key.app) {
		if port := cmp.Or(key.port, m.Port); port != 0 {
			address := netip.AddrPortFrom(m.Address, uint16(port))
			names[address.String()] = fmt.Sprintf("%s-%d/%s", app.Name, m.Number, m.ID)
		}
	}
	return names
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
