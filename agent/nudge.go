package agent

import (
	"context"
	"net"
	"net/http"

	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/nudgeport"
)

// Handler serves the agent's port: nudges, /healthz and /identity. It reveals nothing about the instances on the node.
func (a *Agent) Handler() http.Handler {
	return nudgeport.Node{ID: a.options.ID, Identity: a.identity, Nudged: a.fetchUnlessAt}.Handler()
}

// fetchUnlessAt triggers a fetch, unless the assignments have a revision already.
func (a *Agent) fetchUnlessAt(revision int64) {
	a.mu.Lock()
	hasRevision := a.state.desired != nil && a.state.desired.DesiredRevision == revision
	a.mu.Unlock()
	if !hasRevision {
		a.fetchDue.Raise()
	}
}

func (a *Agent) newPort() *nudgeport.Port {
	return nudgeport.New(nudgeport.Options{
		Listen:        a.options.Listen,
		Listener:      a.options.Listener,
		Locate:        a.options.Locate,
		Advertise:     a.options.Advertise,
		AdvertisePort: a.options.AdvertisePort,
		AlternatePort: a.options.AlternatePort,
		Credentials:   a.options.Credentials,
		Handler:       a.Handler(),
		Logger:        a.log,
		Listening:     a.setAddress,
		MovedPort:     a.movedPort,
		StorePort:     a.storePort,
		Vacated:       a.registerDue.Raise,
	})
}

// setAddress prepares the registration with a new address.
func (a *Agent) setAddress(listening net.Addr, addr string, port int) {
	a.mu.Lock()
	a.state.addr, a.state.port, a.state.registered = addr, port, false
	a.mu.Unlock()
	if a.options.Ready != nil {
		a.options.Ready(listening)
	}
}

// relocate follows a change of the node's address or of its server's use of TLS, and reports whether the node has to
// register again. Only the goroutine that sends heartbeats calls it.
func (a *Agent) relocate(ctx context.Context) bool {
	if !a.port.Relocate(ctx) {
		return false
	}
	a.sessions.HangUp() // the local address of its connection may no longer exist
	return true
}

func (a *Agent) storePort(port int) error {
	return a.state.file.Update(func(self *identity.Identity) { self.Port = port })
}

// movedPort returns the port to which the agent has moved, now or at an earlier start; 0: it has not.
func (a *Agent) movedPort() int {
	if a.options.AlternatePort == 0 {
		return 0
	}
	self, _ := a.identity()
	return self.Port
}

// ListenAddress returns where the agent of a state directory listens instead of its default address: the same address
// with another port if the agent has moved to Options.AlternatePort.
func ListenAddress(stateDir, address string) string {
	return nudgeport.WithPort(address, identity.Peek(stateDir).Port)
}
