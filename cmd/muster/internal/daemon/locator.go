package daemon

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/net/loopback"
)

// locator tracks the addresses of the server and of this node for an agent that has joined. Both can change while it
// runs. The address of a server on another machine changes only with --server.
type locator struct {
	servers     func() []local.Server // running on this machine
	credentials *credentials.Credentials
	log         *slog.Logger
	stateDir    string // for the addresses of several servers; empty: they are not stored
	server      string // the --server flag; empty: the server that the node joined
	listen      string // the --listen flag; empty: this machine's address towards the server

	api     *client.Client
	port    string // port to listen on if listen is empty
	last    string // last address found; empty: none yet
	trouble string // last logged problem
	// open: the server on this machine listened for other machines when it last ran.
	open  bool
	known atomic.Pointer[[]string] // HOST:PORT of several servers; nil: not stored
}

// connect returns the client of the server. usual contains the port to listen on.
func (l *locator) connect(usual string) (_ *client.Client, err error) {
	if _, l.port, err = net.SplitHostPort(usual); err != nil {
		return nil, exit.UsageError("--listen: %s is not an address: use for example %s",
			output.Quote(usual), agent.DefaultListen)
	}
	l.last = usual
	if l.server != "" && !l.credentials.Secure() && l.serverHere() == nil {
		l.api, err = clientOf(l.credentials, l.server) // verified with the operator's certificates
		return l.api, err
	}
	// The server can enable or disable TLS later, so the transport supports both and reads the current trust each time.
	o := client.Options{
		URL: l.at(), Key: l.credentials.Key(), UserAgent: agentName(),
		Transport: &http.Transport{
			Proxy:           http.ProxyFromEnvironment,
			TLSClientConfig: auth.Party{Trust: l.credentials.Trust}.CallServer(),
			IdleConnTimeout: 90 * time.Second,
		},
	}
	if l.stateDir != "" {
		l.rememberServers(&o)
	}
	l.api, err = client.New(o)
	return l.api, err
}

// rememberServers stores what the client learns about several servers.
func (l *locator) rememberServers(o *client.Options) {
	kit.RememberReplaced(o, l.stateDir)
	// The URL of a server on this machine may have changed while the last agent ran.
	kit.RememberServers(o, filepath.Join(l.stateDir, kit.KnownServers), l.server == "" && l.credentials.Local())
	l.known.Store(new(o.Servers))
	store := o.OnServers
	o.OnServers = func(addresses []string) {
		l.known.Store(&addresses)
		store(addresses)
	}
}

// at returns the last known URL of the server.
func (l *locator) at() string { return cmp.Or(l.server, l.credentials.Server()) }

// locate returns the address on which the agent should listen.
func (l *locator) locate(ctx context.Context) string {
	here := l.serverHere()
	l.follow(ctx, here)
	if l.listen != "" {
		return l.listen
	}
	if place := l.place(ctx, here); place != l.last {
		l.last = place
		_ = l.api.Close() // connections from the old address are dead
	}
	return l.last
}

// serverHere returns the node's server if it runs on this machine, else nil.
func (l *locator) serverHere() *local.Server {
	for _, s := range l.servers() {
		if s.Cluster != "" && s.Cluster == l.credentials.Cluster() {
			return &s
		}
	}
	return nil
}

// follow switches the node to the new address of a server on this machine.
func (l *locator) follow(ctx context.Context, here *local.Server) {
	if here == nil {
		return
	}
	before, now := l.at(), here.URL()
	switch {
	case here.AnswersAt(before) && l.credentials.Secure() == (here.CAFile != ""):
		if !l.credentials.Local() {
			l.note("cannot save that the server is on this machine", l.credentials.MarkLocal())
		}
		return
	case here.AnswersAt(before):
		now = before
	case !l.credentials.Local() && !loopback.IsURL(before):
		return // the node's server is on another machine; this one may use a copy of its database
	}
	trust := auth.Trust{}
	if here.CAFile != "" {
		text, err := os.ReadFile(here.CAFile)
		if err == nil {
			trust.Roots, err = auth.DecodeBundle(text)
		}
		if err != nil {
			l.note("cannot read the certificates of the server on this machine", err)
			return
		}
	}
	err := l.credentials.MoveTo(ctx, now, trust)
	l.note("the server on this machine has another address, but does not accept the node there yet", err)
	if l.credentials.Server() == now && l.api.MoveTo(now) == nil {
		l.server = ""
		l.log.Info("the server on this machine has another address; the node uses it now", "from", before, "to", now)
	}
}

// note logs a problem once until it changes.
func (l *locator) note(what string, err error) {
	if err == nil {
		l.trouble = ""
		return
	}
	if text := err.Error(); text != l.trouble {
		l.trouble = text
		l.log.Warn(what, "err", err)
	}
}

// place returns the address to listen on: this machine's address on the route to the server. It only looks up the route
// and sends nothing; without a route it returns the last address. If the server is reached over loopback but also
// listens for other machines, it returns an address that they can reach, even while the server is down. The same
// holds if it is down and there are servers on other machines.
func (l *locator) place(ctx context.Context, here *local.Server) string {
	u, err := url.Parse(l.at())
	if err != nil {
		return l.last
	}
	own := sourceAddress(ctx, u.Host)
	var towardsOthers netip.Addr
	if here == nil && (!own.IsValid() || own.IsLoopback()) {
		towardsOthers = l.addressTowardsOthers(ctx)
	}
	if own = cmp.Or(own, towardsOthers); !own.IsValid() {
		return l.last
	}
	if here != nil {
		l.open = here.Addr.Addr().IsUnspecified()
	}
	if own.IsLoopback() && (l.open || towardsOthers.IsValid()) {
		others, _ := network.HostAddresses() // on error, it stays on loopback
		if slices.ContainsFunc(others, func(other netip.Addr) bool {
			return net.JoinHostPort(other.String(), l.port) == l.last
		}) {
			return l.last
		}
		if len(others) > 0 {
			own = others[0]
		}
	}
	return net.JoinHostPort(own.String(), l.port)
}

// addressTowardsOthers returns this machine's address on the route to any known server that is not on loopback, or the
// zero address.
func (l *locator) addressTowardsOthers(ctx context.Context) netip.Addr {
	if known := l.known.Load(); known != nil {
		for _, address := range *known {
			if own := sourceAddress(ctx, address); own.IsValid() && !own.IsLoopback() {
				return own
			}
		}
	}
	return netip.Addr{}
}

// sourceAddress returns this machine's address on the route to HOST:PORT, or the zero address. It sends nothing there.
func sourceAddress(ctx context.Context, to string) netip.Addr {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", to)
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }()
	at, _ := netip.ParseAddrPort(conn.LocalAddr().String()) // zero after an error
	return at.Addr().Unmap()
}
