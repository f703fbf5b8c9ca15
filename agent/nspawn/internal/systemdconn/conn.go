package systemdconn

import (
	"context"
	"os"
	"strconv"
	"sync"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

type dialer func(...dbus.ConnOption) (*dbus.Conn, error)

// dialSystemd connects to systemd over the system bus, or directly when there is none. The connection ends with ctx.
func dialSystemd(ctx context.Context) (*systemd.Conn, error) {
	conn, err := systemd.NewConnection(func() (*dbus.Conn, error) {
		return authenticated(ctx, dbus.SystemBusPrivate, (*dbus.Conn).Hello)
	})
	if err == nil || os.Geteuid() != 0 {
		return conn, err
	}
	return dialSystemdDirectly(ctx)
}

// dialSystemdDirectly connects to systemd without the system bus. Only root may do that.
func dialSystemdDirectly(ctx context.Context) (*systemd.Conn, error) {
	direct := func(o ...dbus.ConnOption) (*dbus.Conn, error) {
		return dbus.Dial("unix:path=/run/systemd/private", o...)
	}
	return systemd.NewConnection(func() (*dbus.Conn, error) {
		return authenticated(ctx, direct, func(*dbus.Conn) error { return nil }) // only a bus expects a greeting
	})
}

func authenticated(ctx context.Context, dial dialer, greet func(*dbus.Conn) error) (*dbus.Conn, error) {
	conn, err := dial(dbus.WithContext(ctx), dbus.WithSignalHandler(newSignals()))
	if err != nil {
		return nil, err
	}
	if err = conn.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(os.Getuid()))}); err == nil {
		err = greet(conn)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// signals is the signal handler of godbus. That one ignores channels that are added after the connection has ended, and
// go-systemd then reads from such a channel forever. This one closes them.
type signals struct {
	dbus.SignalHandler
	mu    sync.Mutex
	ended bool
}

func newSignals() *signals { return &signals{SignalHandler: dbus.NewSequentialSignalHandler()} }

func (s *signals) AddSignal(ch chan<- *dbus.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		close(ch)
		return
	}
	s.SignalHandler.(dbus.SignalRegistrar).AddSignal(ch)
}

func (s *signals) RemoveSignal(ch chan<- *dbus.Signal) {
	s.SignalHandler.(dbus.SignalRegistrar).RemoveSignal(ch)
}

func (s *signals) Terminate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	s.SignalHandler.(dbus.Terminator).Terminate()
}
