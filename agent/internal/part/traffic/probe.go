package traffic

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

const (
	probeTime = 4 * time.Second
	// probeAddresses limits the addresses in the result of a probe.
	probeAddresses = 16
	// nameServer is the address of muster's name server within each instance.
	nameServer = "127.0.0.11"
)

// prober is a driver that can look at the network from inside a machine.
type prober interface {
	driver.Dialer
	driver.Listeners
}

// nodeDialer is a driver whose node is in a real network.
type nodeDialer interface {
	DialFromNode(ctx context.Context, to netip.AddrPort) (net.Conn, error)
}

// resolverReader is a driver that can tell which name servers a machine uses.
type resolverReader interface {
	NameServers(ctx context.Context, machine string) ([]string, error)
}

// writeInspector is a driver that can tell whether the volumes of a machine have changed.
type writeInspector interface {
	HasWritten(ctx context.Context, machine string, since time.Time) (bool, error)
	HasWrittenExactly(ctx context.Context, machine string, since time.Time) (bool, error)
}

// pathInspector is a Router that knows why packets do not arrive.
type pathInspector interface {
	Refused(ctx context.Context, from, to netip.Addr, port int) (bool, error)
	RouteProblem(node model.NodeID) string
}

// AnswerProbe examines one link of a connection. model.ProbeRequest describes the results.
func (p *Part) AnswerProbe(ctx context.Context, request model.ProbeRequest) (model.AgentAnswerInput, error) {
	switch request.Kind {
	case model.LinkIngress:
		return answerLines(p.listPages(request.Target)), nil
	case model.LinkDNS:
		return answerLines(p.listAttempts(request)), nil
	}
	probe := map[model.LinkKind]func(context.Context, prober, model.ProbeRequest) (string, error){
		model.LinkName:     probeName,
		model.LinkRoute:    p.probeRoute,
		model.LinkFilter:   p.probeFilter,
		model.LinkListener: probeListeners,
		model.LinkReplica:  probeWrites,
	}[request.Kind]
	machines, able := p.o.Driver.(prober)
	if !able || probe == nil {
		return model.AgentAnswerInput{}, model.Errorf(model.Invalid, "this node cannot examine connections")
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	result, err := probe(ctx, machines, request)
	if err != nil {
		return model.AgentAnswerInput{}, model.Errorf(model.Unavailable, "%s", model.Printable(err.Error(), 300))
	}
	return model.AgentAnswerInput{Message: result}, nil
}

func probeName(ctx context.Context, machines prober, request model.ProbeRequest) (string, error) {
	if reader, ok := machines.(resolverReader); ok {
		servers, _ := reader.NameServers(ctx, request.Machine) // the query is still worth a try
		if len(servers) > 0 && !slices.Contains(servers, nameServer) {
			return model.ProbeRefused, nil
		}
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return machines.DialMachine(ctx, request.Machine, network, nameServer+":53")
	}}
	found, err := resolver.LookupNetIP(ctx, "ip4", request.Target+".")
	if failure, ok := errors.AsType[*net.DNSError](err); ok && !failure.IsNotFound {
		return model.ProbeNoAnswer, nil
	}
	return joinAddresses(found), nil
}

// probeFilter returns ProbeRefused if the filter has refused a connection. Its target ends with the sender's address.
func (p *Part) probeFilter(ctx context.Context, _ prober, request model.ProbeRequest) (string, error) {
	target, sender, _ := strings.Cut(request.Target, " ")
	to, toErr := netip.ParseAddrPort(target)
	from, fromErr := netip.ParseAddr(sender)
	router, ok := p.o.Router.(pathInspector)
	if err := errors.Join(toErr, fromErr); err != nil || !ok {
		return "", err
	}
	if refused, err := router.Refused(ctx, from, to.Addr(), int(to.Port())); !refused {
		return "", err
	}
	return model.ProbeRefused, nil
}

// probeRoute connects to a target, which may end with the id of the receiver's node.
func (p *Part) probeRoute(ctx context.Context, machines prober, request model.ProbeRequest) (string, error) {
	target, node, _ := strings.Cut(request.Target, " ")
	conn, err := dialTarget(ctx, machines, request.Machine, target)
	_, ofNetwork := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return model.ProbeConnected, conn.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		return model.ProbeRefused, nil
	case ofNetwork, ctx.Err() != nil:
		if router, ok := p.o.Router.(pathInspector); ok && node != "" {
			if problem := router.RouteProblem(model.NodeID(node)); problem != "" {
				return model.ProbeNoAnswer + ": " + model.Printable(problem, 300), nil
			}
		}
		return model.ProbeNoAnswer, nil
	}
	return "", err
}

// dialTarget connects from a machine, or from the node if machine is empty.
func dialTarget(ctx context.Context, machines prober, machine, target string) (net.Conn, error) {
	if machine != "" {
		return machines.DialMachine(ctx, machine, "tcp", target)
	}
	node, able := machines.(nodeDialer)
	if !able {
		return nil, errors.New("this node has no network of its own")
	}
	to, err := netip.ParseAddrPort(target)
	if err != nil {
		return nil, err
	}
	return node.DialFromNode(ctx, to)
}

func probeListeners(ctx context.Context, machines prober, request model.ProbeRequest) (string, error) {
	target, err := netip.ParseAddrPort(request.Target)
	if err != nil {
		return "", err
	}
	all, err := machines.Listeners(ctx, request.Machine)
	slices.SortFunc(all, netip.AddrPort.Compare)
	var wanted, others []netip.AddrPort
	for _, at := range slices.Compact(all) {
		switch {
		case at.Addr().String() == nameServer:
		case at.Port() == target.Port():
			wanted = append(wanted, at)
		default:
			others = append(others, at)
		}
	}
	return joinAddresses(append(wanted, others...)), err
}

func probeWrites(ctx context.Context, machines prober, request model.ProbeRequest) (string, error) {
	duration, isExact := strings.CutSuffix(request.Target, model.ProbeExactly)
	age, err := time.ParseDuration(duration)
	inspector, able := machines.(writeInspector)
	if err != nil || !able {
		return "", err
	}
	hasWritten := inspector.HasWritten
	if isExact {
		hasWritten = inspector.HasWrittenExactly
	}
	if written, err := hasWritten(ctx, request.Machine, time.Now().Add(-age)); written || err != nil {
		return "", err
	}
	return model.ProbeUnwritten, nil
}

func joinAddresses[A interface{ String() string }](all []A) string {
	var texts []string
	for _, a := range all[:min(len(all), probeAddresses)] {
		texts = append(texts, a.String())
	}
	return strings.Join(texts, " ")
}
