package session

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

const forwardLong = `Forward TCP ports of this computer to an app, until Ctrl-C. Connections go through the
server, so the app needs no forwarded port, and may listen on its loopback address only.

PORT is the port in the app; without one, it is the app's --port. LOCAL is the port on this
computer: the same by default, and any free one for 0. Each connection looks for a healthy
replica, so the command continues to work after a deployment.`

const forwardExamples = `  muster forward shop/db 5432
  muster forward web 8080:80 0:9090`

// portPair is a port of this computer with the port in the instance to which it leads.
type portPair struct{ local, remote int }

// forwarder relays connections to a target.
type forwarder struct {
	cli      *kit.CLI
	name     string
	replica  int
	address  string
	target   *attach.Target
	printing sync.Mutex
}

// ForwardCommand returns `muster forward`.
func ForwardCommand(cli *kit.CLI) *cobra.Command {
	f := &forwarder{cli: cli}
	c := &cobra.Command{
		Use:         "forward APP|INSTANCE|SERVICE [[LOCAL:]PORT...]",
		Short:       "Reach a port of an app from this computer",
		Long:        forwardLong,
		Example:     forwardExamples,
		Args:        kit.MinimumArgs(1, "the name of an app, and its ports"),
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			pairs, err := parsePortPairs(args[1:])
			if err != nil {
				return err
			}
			f.name = args[0]
			return f.run(c.Context(), pairs)
		},
	}
	declareReplica(c.Flags(), &f.replica)
	c.Flags().StringVar(&f.address, "address", "127.0.0.1",
		"`IP` address to listen on; whoever reaches it needs no access key")
	return c
}

func parsePortPairs(texts []string) (pairs []portPair, err error) {
	for _, text := range texts {
		from, to, both := strings.Cut(text, ":")
		if !both {
			to = from
		}
		local, badLocal := strconv.ParseUint("0"+from, 10, 16)
		remote, badRemote := strconv.ParseUint(to, 10, 16)
		if badLocal != nil || badRemote != nil || remote == 0 {
			return nil, exit.UsageError("%s is not a TCP port; write PORT or LOCAL:PORT, such as 5432 or 8080:80",
				output.Quote(text))
		}
		pairs = append(pairs, portPair{int(local), int(remote)})
	}
	return pairs, nil
}

// run forwards the ports until ctx ends.
func (f *forwarder) run(ctx context.Context, pairs []portPair) (err error) {
	if _, err := netip.ParseAddr(f.address); err != nil {
		return exit.UsageError("--address %s is not an IP address; use for example 127.0.0.1", output.Quote(f.address))
	}
	if f.target, err = attach.FindTarget(ctx, f.cli, f.name, f.replica); err != nil {
		return err
	}
	if len(pairs) == 0 {
		s := f.target.Service
		if s == nil || s.Port == 0 {
			return exit.UsageError("the port is missing; write for example muster forward %s 5432", f.name)
		}
		pairs = []portPair{{s.Port, s.Port}}
	}
	listeners := make([]net.Listener, len(pairs))
	for k, p := range pairs {
		if listeners[k], err = net.Listen("tcp", net.JoinHostPort(f.address, strconv.Itoa(p.local))); err != nil {
			return fmt.Errorf("%w; for any free port, use muster forward %s 0:%d", err, f.name, p.remote)
		}
		defer listeners[k].Close()
	}
	group, serving := errgroup.WithContext(ctx)
	for k, l := range listeners {
		_, _ = fmt.Fprintf(f.cli.Std.Out, "forwarding %s to port %d of %s\n", l.Addr(), pairs[k].remote, f.name)
		group.Go(func() error { return f.acceptConnections(serving, group, l, pairs[k].remote) })
	}
	if err := group.Wait(); ctx.Err() == nil {
		return err
	}
	return exit.Status(exit.Interrupted)
}

// acceptConnections relays each connection in a goroutine of the group. A failed connection does not end the others.
func (f *forwarder) acceptConnections(ctx context.Context, group *errgroup.Group, l net.Listener, port int) error {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		group.Go(func() error {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // a write may block
			if err := f.relayConnection(ctx, conn, port); err != nil && ctx.Err() == nil {
				f.reportFailure(conn, port, err)
			}
			return nil
		})
	}
}

func (f *forwarder) relayConnection(ctx context.Context, conn net.Conn, port int) error {
	instance := f.target.Instance
	if f.target.App != "" {
		s, err := f.target.FindReplica(ctx, f.target.App, f.name, f.replica)
		if err != nil {
			return err
		}
		instance = s.InstanceID
	}
	return f.target.API.Forward(ctx, instance, port, conn)
}

// reportFailure prints why a connection has failed, unless its local program has left.
func (f *forwarder) reportFailure(conn net.Conn, port int, err error) {
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Addr == conn.RemoteAddr() {
		return
	}
	f.printing.Lock()
	defer f.printing.Unlock()
	f.cli.Notify("a connection to port %d has failed: %s", port, output.OneLine(err.Error()))
}
