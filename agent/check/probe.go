package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Probe defines how checks reach a service.
type Probe struct {
	Addr netip.Addr // of the service; default 127.0.0.1
	Port int        // of the service, for checks without a port
	// HostName is used if there is no Addr. Dial resolves it.
	HostName string
	// OmitsAnswers keeps all text that the service sends out of the output.
	OmitsAnswers bool
	// OnHandshake is called from any goroutine after each TLS handshake whose certificate was accepted. Default: no call.
	OnHandshake func(tls.ConnectionState)
	// Dial connects from the network of the instance. After driver.ErrNotFound or CONFLICT, the check is UNKNOWN,
	// because the instance was not reached. Default: connect from this process.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// AcceptsAtOnce is tried before Dial by TCP checks, which pass if it returns true. Default: only Dial is used.
	AcceptsAtOnce func(netip.AddrPort) bool
	// Listeners returns where the instance listens, to explain a refused connection. Default: it is not explained.
	Listeners func(ctx context.Context) ([]netip.AddrPort, error)
	// Exec runs a command in the service's instance and returns after all of its processes have ended, also when ctx
	// ends. Default: commands cannot be run.
	Exec func(ctx context.Context, command []string, output io.Writer) (driver.Exit, error)
	// HealthCheck is like Exec, with the environment of the service.
	HealthCheck func(ctx context.Context, command []string, output io.Writer) (driver.Exit, error)
}

// Outcome is the result of one run.
type Outcome struct {
	Status model.CheckStatus
	Output string // at most model.MaxOutputBytes of valid UTF-8
}

// Run runs a check up to c.Tries times, until it is OK, and returns the last outcome. The outcome is UNKNOWN for a TTL
// check, which cannot be run, and when ctx ends.
func (p *Probe) Run(ctx context.Context, c model.Check) Outcome {
	c = c.WithDefaults()
	for try := 1; ; try++ {
		o := p.try(ctx, c)
		o.Output = model.Storable(o.Output, model.MaxOutputBytes)
		if o.Status == model.CheckOK || try >= c.Tries || !delay.Sleep(ctx, c.Pause) {
			return o
		}
	}
}

// try runs the check once, within its timeout.
func (p *Probe) try(ctx context.Context, c model.Check) Outcome {
	bounded, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var o Outcome
	switch c.Kind {
	case model.ExecCheck:
		o = p.exec(bounded, c)
	case model.HealthCheck:
		o = p.healthCheck(bounded, c)
	case model.HTTPCheck:
		o = p.http(bounded, c)
	case model.GRPCCheck:
		o = p.grpc(bounded, c)
	case model.TCPCheck:
		o = p.tcp(bounded, c)
	default:
		return unknown(fmt.Sprintf("this agent does not support checks of the kind %s: upgrade it", c.Kind))
	}
	switch {
	case ctx.Err() != nil:
		return unknown("the check was cancelled: the agent or the service is stopping")
	case bounded.Err() != nil && o.Status != model.CheckOK:
		return Outcome{model.CheckCritical, fmt.Sprintf("timed out after %s\n%s", c.Timeout, o.Output)}
	}
	return o
}

func (p *Probe) address(c model.Check) string {
	host := cmp.Or(p.HostName, "127.0.0.1")
	if p.Addr.IsValid() {
		host = p.Addr.String()
	}
	port := cmp.Or(c.Port, p.Port)
	return net.JoinHostPort(host, strconv.Itoa(port))
}

func (p *Probe) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dial := p.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	return conn, p.explainRefusal(ctx, address, err)
}

// failed returns the outcome for an error: CRITICAL, or UNKNOWN if the instance was not reached.
func failed(err error) Outcome {
	if errors.Is(err, driver.ErrNotFound) || model.CodeOf(err) == model.Conflict {
		return unknown(err.Error())
	}
	return Outcome{model.CheckCritical, err.Error()}
}

func unknown(why string) Outcome { return Outcome{model.CheckUnknown, why} }

// tcp opens a connection and closes it.
func (p *Probe) tcp(ctx context.Context, c model.Check) Outcome {
	began := time.Now()
	if at, err := netip.ParseAddrPort(p.address(c)); err != nil || p.AcceptsAtOnce == nil || !p.AcceptsAtOnce(at) {
		conn, err := p.dial(ctx, "tcp", p.address(c))
		if err != nil {
			return failed(err)
		}
		defer conn.Close()
	}
	return Outcome{model.CheckOK, "connected to " + p.address(c) +
		" in " + time.Since(began).Round(time.Microsecond).String()}
}
