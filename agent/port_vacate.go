package agent

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/model"
)

// vacatingPorts publishes node ports, and first moves the agent away if a service asks for the agent's port.
type vacatingPorts struct {
	deploy.Ports
	agent *Agent
}

func (p vacatingPorts) Publish(ctx context.Context, ports []deploy.Port) (map[model.ServiceID]error, error) {
	own := p.agent.listeningPort()
	collides := func(port deploy.Port) bool { return port.Protocol == model.TCP && port.Port == own }
	var stays error
	if slices.ContainsFunc(ports, collides) {
		stays = p.agent.vacatePort(ctx, own)
	}
	refused, err := p.Ports.Publish(ctx, ports)
	for _, port := range ports {
		if stays != nil && collides(port) && refused[port.Owner] != nil {
			refused[port.Owner] = stays
		}
	}
	return refused, err
}

// listeningPort returns the TCP port on which the agent listens, or 0 for another kind of listener.
func (a *Agent) listeningPort() int {
	a.portMu.Lock()
	defer a.portMu.Unlock()
	if at, ok := a.port.listener.Addr().(*net.TCPAddr); ok {
		return at.Port
	}
	return 0
}

// vacatePort moves the agent from its port to Options.AlternatePort for good. The error says why the agent stays.
func (a *Agent) vacatePort(ctx context.Context, own int) error {
	if a.options.AlternatePort == 0 || a.options.AlternatePort == own {
		return model.Errorf(model.Conflict, "muster's agent on this node listens on port %d: forward another port, "+
			"or give the agent another one with --listen", own)
	}
	a.portMu.Lock()
	defer a.portMu.Unlock()
	next := port{address: withPort(a.port.address, a.options.AlternatePort), secure: a.port.secure}
	var err error
	if next.listener, err = listen(ctx, next.address); err != nil {
		return model.Errorf(model.Conflict,
			"muster's agent on this node listens on port %d and cannot move: %w", own, err)
	}
	if err := a.state.file.update(func(self *identity) { self.Port = a.options.AlternatePort }); err != nil {
		a.options.Logger.Warn("the agent's new port is not stored yet", "node", a.options.ID, "err", err)
	}
	if err := a.movePort(ctx, next); err != nil {
		return err
	}
	a.options.Logger.Info("a service needs the agent's port; the agent moved",
		"node", a.options.ID, "from", own, "to", next.address)
	a.registerDue.Raise()
	return nil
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
	self, _ := readIdentity(filepath.Join(stateDir, identityName)) // without the file, the agent has not moved
	return withPort(address, self.Port)
}

// withPort replaces the port of an address, unless port is 0.
func withPort(address string, port int) string {
	host, _, err := net.SplitHostPort(address)
	if port == 0 || err != nil {
		return address
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
