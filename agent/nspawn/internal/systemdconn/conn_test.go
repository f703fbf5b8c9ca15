package systemdconn

import (
	"testing"

	"github.com/godbus/dbus/v5"
)

func TestSignals_ClosesChannelsOfAnEndedConnection(t *testing.T) {
	s := newSignals()
	before, after := make(chan *dbus.Signal, 1), make(chan *dbus.Signal, 1)
	s.AddSignal(before)
	s.Terminate()
	s.AddSignal(after)
	for name, ch := range map[string]chan *dbus.Signal{"before": before, "after": after} {
		if _, open := <-ch; open {
			t.Errorf("the channel that was added %s the end is open", name)
		}
	}
}
