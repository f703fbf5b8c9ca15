package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"syscall"
	"time"
)

// port is the address and listener for nudges. It changes with the address of the machine.
type port struct {
	address  string // as configured, or returned by Locate
	secure   bool   // served with TLS
	listener net.Listener
}

// openPort opens the port at the node's present address.
func (a *Agent) openPort(ctx context.Context) error {
	p := port{address: a.options.Listen, listener: a.options.Listener}
	if a.options.Locate != nil {
		p.address = a.options.Locate(ctx)
	}
	p.address = withPort(p.address, a.movedPort())
	if p.listener == nil {
		var err error
		if p.listener, err = listen(ctx, p.address); err != nil {
			return err
		}
	}
	p.secure = a.options.Credentials.Secure()
	return a.movePort(ctx, p)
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

// movePort serves nudges on another listener, and prepares the registration with its address.
func (a *Agent) movePort(ctx context.Context, p port) error {
	addr, number, err := a.options.reachedAt(p.listener.Addr())
	if err != nil {
		_ = p.listener.Close()
		return err
	}
	if a.port.listener != nil {
		_ = a.port.listener.Close()
	}
	a.port = p
	select {
	case a.ports <- p:
	case <-ctx.Done():
		return ctx.Err()
	}
	a.mu.Lock()
	a.state.addr, a.state.port, a.state.registered = addr, number, false
	a.mu.Unlock()
	if a.options.Ready != nil {
		a.options.Ready(p.listener.Addr())
	}
	return nil
}

// relocate checks whether the node's address or its server's use of TLS has changed, and reports whether the node has
// to register again. Only the goroutine that sends heartbeats calls it.
func (a *Agent) relocate(ctx context.Context) bool {
	if a.options.Locate == nil {
		return false
	}
	located := a.options.Locate(ctx)
	a.portMu.Lock()
	defer a.portMu.Unlock()
	before := a.port
	next := port{address: withPort(located, a.movedPort())}
	next.secure = a.options.Credentials.Secure() // Locate may have changed it
	if next.address == before.address && next.secure == before.secure {
		return false
	}
	if next.address == before.address {
		_ = before.listener.Close() // reopened with TLS, or without
	}
	var err error
	if next.listener, err = listen(ctx, next.address); err == nil {
		err = a.movePort(ctx, next)
	}
	if err != nil {
		a.options.Logger.Warn("the agent cannot listen on this machine's new address; retrying",
			"node", a.options.ID, "address", next.address, "err", err)
		return false
	}
	a.options.Logger.Info("the node's address changed", "node", a.options.ID,
		"from", before.address, "to", next.address, "tls", next.secure)
	a.sessions.HangUp() // the local address of its connection may no longer exist
	return true
}

// serveNudges serves the agent's port, wherever it moves, until ctx ends.
func (a *Agent) serveNudges(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case p := <-a.ports:
			if err := a.serveOn(ctx, p); err != nil {
				return err
			}
		}
	}
}

// serveOn serves until ctx ends or the listener is closed. If the node has a certificate, only the server of its
// cluster can connect.
func (a *Agent) serveOn(ctx context.Context, p port) error {
	listener := p.listener
	if p.secure {
		listener = tls.NewListener(listener, a.options.Credentials.party().TakeServer())
	}
	server := &http.Server{
		Handler:           a.Handler(),
		ReadHeaderTimeout: nudgeTimeout,
		ReadTimeout:       nudgeTimeout,
		WriteTimeout:      nudgeTimeout,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          slog.NewLogLogger(a.options.Logger.Handler(), slog.LevelDebug),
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
