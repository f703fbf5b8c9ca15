package nudgeport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/model"
)

// socket is the address and listener for nudges. It changes with the address of the machine.
type socket struct {
	address  string // as configured, or returned by Locate
	secure   bool   // served with TLS
	listener net.Listener
}

// Options configure a Port. Those that agent.Options also has are documented there. The functions other than Locate
// are required.
type Options struct {
	Listen        string
	Listener      net.Listener
	Locate        func(context.Context) string
	Advertise     string
	AdvertisePort int
	AlternatePort int
	Credentials   *credentials.Credentials
	Handler       http.Handler
	Logger        *slog.Logger

	// Listening is called for each new listener, with the address and port at which the server reaches it.
	Listening func(at net.Addr, addr string, port int)
	// MovedPort returns the port that StorePort has stored, now or at an earlier start; 0: none.
	MovedPort func() int
	// StorePort records that the agent listens on another port from now on.
	StorePort func(port int) error
	// Vacated is called after a service has taken the agent's port.
	Vacated func()
}

// Port is the port of an agent. It calls the functions of its options with its own lock held.
type Port struct {
	options Options
	queue   chan socket // to serve, one after the other

	mu      sync.Mutex
	current socket
}

// New returns a port that does not listen yet.
func New(o Options) *Port { return &Port{options: o, queue: make(chan socket, 1)} }

// Close closes the listener. It may be called after Open has succeeded, and after Serve has returned.
func (p *Port) Close() { _ = p.current.listener.Close() }

// Open opens the port at the node's present address.
func (p *Port) Open(ctx context.Context) error {
	next := socket{address: p.options.Listen, listener: p.options.Listener}
	if p.options.Locate != nil {
		next.address = p.options.Locate(ctx)
	}
	next.address = WithPort(next.address, p.options.MovedPort())
	if next.listener == nil {
		var err error
		if next.listener, err = listen(ctx, next.address); err != nil {
			return err
		}
	}
	next.secure = p.options.Credentials.Secure()
	return p.moveTo(ctx, next)
}

func listen(ctx context.Context, address string) (net.Listener, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("listen for notifications: %w; this machine has no such address: omit --listen, "+
			"and the agent finds the right one", err)
	case err != nil:
		return nil, fmt.Errorf("listen for notifications: %w; free the port, or choose another one with --listen", err)
	}
	return listener, nil
}

// moveTo serves nudges on another listener, and prepares the registration with its address.
func (p *Port) moveTo(ctx context.Context, next socket) error {
	addr, number, err := p.options.reachedAt(next.listener.Addr())
	if err != nil {
		_ = next.listener.Close()
		return err
	}
	if p.current.listener != nil {
		_ = p.current.listener.Close()
	}
	p.current = next
	select {
	case p.queue <- next:
	case <-ctx.Done():
		return ctx.Err()
	}
	p.options.Listening(next.listener.Addr(), addr, number)
	return nil
}

// Relocate checks whether the node's address or its server's use of TLS has changed, and reports whether the node has
// to register again. Only the goroutine that sends heartbeats calls it.
func (p *Port) Relocate(ctx context.Context) bool {
	if p.options.Locate == nil {
		return false
	}
	located := p.options.Locate(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.current
	next := socket{address: WithPort(located, p.options.MovedPort())}
	next.secure = p.options.Credentials.Secure() // Locate may have changed it
	if next.address == before.address && next.secure == before.secure {
		return false
	}
	if next.address == before.address {
		_ = before.listener.Close() // reopened with TLS, or without
	}
	var err error
	if next.listener, err = listen(ctx, next.address); err == nil {
		err = p.moveTo(ctx, next)
	}
	if err != nil {
		p.options.Logger.Warn("the agent cannot listen on this machine's new address; retrying",
			"address", next.address, "err", err)
		return false
	}
	p.options.Logger.Info("the node's address changed", "from", before.address, "to", next.address, "tls", next.secure)
	return true
}

// Serve serves the agent's port, wherever it moves, until ctx ends.
func (p *Port) Serve(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case next := <-p.queue:
			if err := p.serveOn(ctx, next); err != nil {
				return err
			}
		}
	}
}

// serveOn serves until ctx ends or the listener is closed. If the node has a certificate, only the server of its
// cluster can connect.
func (p *Port) serveOn(ctx context.Context, next socket) error {
	listener := next.listener
	if next.secure {
		listener = tls.NewListener(listener, p.options.Credentials.Party().TakeServer())
	}
	server := &http.Server{
		Handler:           p.options.Handler,
		ReadHeaderTimeout: nudgeTimeout,
		ReadTimeout:       nudgeTimeout,
		WriteTimeout:      nudgeTimeout,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          slog.NewLogLogger(p.options.Logger.Handler(), slog.LevelDebug),
	}
	closed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(closed)
		_ = server.Close() // no response is worth waiting for
	})
	err := server.Serve(listener)
	if !stop() {
		<-closed
	}
	_ = server.Close() // closes connections to the old address
	if errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// reachedAt returns the address and port with which the node registers.
func (o *Options) reachedAt(listening net.Addr) (string, int, error) {
	host, text, err := net.SplitHostPort(listening.String())
	if err != nil {
		return "", 0, fmt.Errorf("the agent's address %s: %w", listening, err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return "", 0, fmt.Errorf("the agent's address %s: %w", listening, err)
	}
	if o.AdvertisePort != 0 {
		port = o.AdvertisePort
	}
	if o.Advertise != "" {
		return o.Advertise, port, nil
	}
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		return "", 0, model.InvalidField("advertise", "the agent listens on %s, which is not an address that the server can connect to: set the address of the node with --advertise-addr", listening)
	}
	return host, port, nil
}
