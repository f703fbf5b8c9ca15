package nudgeport

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/model"
)

// Vacating returns ports that first move the agent away if a service asks for the agent's port.
func (p *Port) Vacating(ports deploy.Ports) deploy.Ports { return vacatingPorts{ports, p} }

// vacatingPorts publishes node ports, and first moves the agent away if a service asks for the agent's port.
type vacatingPorts struct {
	deploy.Ports
	agent *Port
}

func (v vacatingPorts) Publish(ctx context.Context, ports []deploy.Port) (map[model.ServiceID]error, error) {
	own := v.agent.listeningPort()
	collides := func(port deploy.Port) bool { return port.Protocol == model.TCP && port.Port == own }
	var stays error
	if slices.ContainsFunc(ports, collides) {
		stays = v.agent.vacate(ctx, own)
	}
	refused, err := v.Ports.Publish(ctx, ports)
	for _, port := range ports {
		if stays != nil && collides(port) && refused[port.Owner] != nil {
			refused[port.Owner] = stays
		}
	}
	return refused, err
}

// listeningPort returns the TCP port on which the agent listens, or 0 for another kind of listener.
func (p *Port) listeningPort() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at, ok := p.current.listener.Addr().(*net.TCPAddr); ok {
		return at.Port
	}
	return 0
}

// vacate moves the agent from its port to Options.AlternatePort for good. The error says why the agent stays.
func (p *Port) vacate(ctx context.Context, own int) error {
	if p.options.AlternatePort == 0 || p.options.AlternatePort == own {
		return model.Errorf(model.Conflict, "muster's agent on this node listens on port %d: forward another port, "+
			"or give the agent another one with --listen", own)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	next := socket{address: WithPort(p.current.address, p.options.AlternatePort), secure: p.current.secure}
	var err error
	if next.listener, err = listen(ctx, next.address); err != nil {
		return model.Errorf(model.Conflict,
			"muster's agent on this node listens on port %d and cannot move: %w", own, err)
	}
	if err := p.options.StorePort(p.options.AlternatePort); err != nil {
		p.options.Logger.Warn("the agent's new port is not stored yet", "err", err)
	}
	if err := p.moveTo(ctx, next); err != nil {
		return err
	}
	p.options.Logger.Info("a service needs the agent's port; the agent moved", "from", own, "to", next.address)
	p.options.Vacated()
	return nil
}

// WithPort replaces the port of an address, unless port is 0.
func WithPort(address string, port int) string {
	host, _, err := net.SplitHostPort(address)
	if port == 0 || err != nil {
		return address
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
