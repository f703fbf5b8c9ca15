package hostunit

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// hookTimeout is below the 30 minutes after which systemd forces a shutdown.
const hookTimeout = 25 * time.Minute

// Hook is a unit without a process, which runs a command when it is stopped.
type Hook struct {
	Name      string
	Command   []string
	Slice     string   // of the instances
	Instances []string // their present units; later ones have to order themselves before the hook
	Paths     []string // stay mounted during the command
}

// StartExisting makes a unit active. found is false if systemd has no such unit.
func StartExisting(ctx context.Context, conn *systemd.Conn, name string) (found bool, err error) {
	_, err = conn.StartUnitContext(ctx, name, "replace", nil) // systemd refuses that during a shutdown
	failure, _ := errors.AsType[dbus.Error](err)
	return failure.Name != "org.freedesktop.systemd1.NoSuchUnit", err
}

// Create creates the hook and makes it active.
func (h Hook) Create(ctx context.Context, conn *systemd.Conn) error {
	stop := systemd.PropExecStart(h.Command, false)
	stop.Name = "ExecStop"
	properties := []systemd.Property{
		systemd.PropDescription("muster, the apps of this node at a shutdown"),
		systemd.PropType("oneshot"),
		systemd.PropRemainAfterExit(true),
		stop,
		AfterNetwork(),
		AfterMounts(ctx, conn, h.Paths),
		systemd.PropAfter(append(h.findUnordered(ctx, conn), h.Slice)...),
		{Name: "TimeoutStopUSec", Value: dbus.MakeVariant(uint64(hookTimeout.Microseconds()))},
		{Name: "CollectMode", Value: dbus.MakeVariant("inactive-or-failed")},
	}
	// The agent ends first, or it would restart what the hook stops. Process 1's own scope is never stopped.
	if agent, err := conn.GetUnitNameByPID(ctx, uint32(os.Getpid())); err == nil && agent != "init.scope" {
		properties = append(properties, systemd.PropBefore(agent))
	}
	_, err := conn.StartTransientUnitContext(ctx, h.Name, "fail", properties, nil)
	return err
}

// findUnordered returns the instances that an earlier version has started. The hook names no others, because systemd
// keeps an ended unit in memory while another one names it.
func (h Hook) findUnordered(ctx context.Context, conn *systemd.Conn) []string {
	return slices.DeleteFunc(slices.Clone(h.Instances), func(instance string) bool {
		before, err := conn.GetUnitPropertyContext(ctx, instance, "Before")
		if err != nil {
			return false
		}
		names, _ := before.Value.Value().([]string)
		return len(names) == 0 || slices.Contains(names, h.Name) // each existing one is before shutdown.target
	})
}
