package nspawn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"

	"github.com/muster-cloud/muster/agent/internal/hostunit"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
	"github.com/muster-cloud/muster/model"
)

// stopTimeout is the least time for a payload to end when systemd stops its unit, such as when the host shuts down.
const stopTimeout = 30 * time.Second

// sliceName matches names of slices that need no escaping.
var sliceName = regexp.MustCompile(`^[a-zA-Z0-9_.]+(-[a-zA-Z0-9_.]+)*$`)

// units makes the host's systemd run each machine as a transient unit, with the supervisor as its main process.
type units struct {
	opts Options
}

func (l units) check(ctx context.Context) error {
	if !systemdconn.RunsSystemd() {
		return model.Errorf(model.Unavailable, "systemd does not run this machine: use --launcher direct")
	}
	if !sliceName.MatchString(l.opts.CgroupPrefix) {
		return model.Errorf(model.Unavailable,
			"%.80q is not a valid name for a systemd slice: use letters, digits and single hyphens",
			l.opts.CgroupPrefix)
	}
	for _, kind := range []string{"mnt", "net", "pid"} {
		own, err := os.Readlink("/proc/thread-self/ns/" + kind)
		if err != nil {
			return err
		}
		if host, err := os.Readlink("/proc/1/ns/" + kind); err == nil && host != own {
			return model.Errorf(model.Unavailable,
				"the agent runs in its own %s namespace, so instances started by systemd would not see what the "+
					"agent prepares for them: remove PrivateTmp=, ProtectSystem=, "+
					"PrivateNetwork= and similar options from its unit, or use --launcher direct", kind)
		}
	}
	if err := systemdconn.Call(ctx, func(context.Context, *systemd.Conn) error { return nil }); err != nil {
		return err
	}
	_, err := cgroup.At("", "/")
	return err
}

func (l units) hasten() {}

func (l units) place(ctx context.Context, r *machine.Record) (err error) {
	r.Unit = l.opts.CgroupPrefix + "-" + r.Spec.Machine + ".service"
	r.Register = machined(ctx)
	r.Group, err = cgroup.At("", path.Join(slicePath(l.opts.CgroupPrefix), r.Unit))
	return err
}

// slicePath returns the path of a slice's cgroup. Each hyphen begins a level: a-b is a.slice/a-b.slice.
func slicePath(name string) string {
	dir, words := "/", strings.Split(name, "-")
	for i := range words {
		dir = path.Join(dir, strings.Join(words[:i+1], "-")+".slice")
	}
	return dir
}

// machined reports whether systemd-machined answers. `machinectl` depends on it.
func machined(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		return false
	}
	defer conn.Close()
	ping := conn.Object("org.freedesktop.machine1", "/org/freedesktop/machine1").CallWithContext(ctx,
		"org.freedesktop.DBus.Peer.Ping", 0)
	return ping.Err == nil
}

// prepare does nothing: systemd creates the group when it starts the unit.
func (l units) prepare(machine.Record) error { return nil }

func (l units) start(ctx context.Context, m machine.Machine, r machine.Record, to handover) (*os.Process, error) {
	self, err := l.opts.self()
	if err != nil {
		return nil, err
	}
	log, err := m.SupervisorLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	properties := append(unitProperties(r), l.process(self, m)...)
	for name, file := range map[string]*os.File{"Input": to.lock, "Output": to.ready, "Error": log} {
		properties = append(properties, systemdconn.Property("Standard"+name+"FileDescriptor", dbus.UnixFD(file.Fd())))
	}
	// The unit of the machine's previous start may take a moment to disappear.
	err = systemdconn.Call(ctx, func(ctx context.Context, conn *systemd.Conn) error {
		properties = append(properties, hostunit.AfterMounts(ctx, conn, mountedPaths(r)))
		return machine.Poll(ctx, func() (bool, error) {
			err := startAsDependency(ctx, conn, r.Unit, properties)
			if isUnitThere(err) {
				return false, nil
			}
			return true, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("have systemd start %s: %w", r.Unit, err)
	}
	return nil, nil
}

// startAsDependency creates and starts a unit that refuses `systemctl restart`. A restart would end the instance for
// good, because only the agent can prepare a start. RefuseManualStart= also applies to the first start, unless another
// unit requires this one. That other unit does nothing and disappears at once.
func startAsDependency(ctx context.Context, conn *systemd.Conn, name string, properties []systemd.Property) error {
	unit := systemd.PropertyCollection{
		Name:       name,
		Properties: append(slices.Clip(properties), systemdconn.Property("RefuseManualStart", true)),
	}
	starter := []systemd.Property{
		systemd.PropDescription("start of a muster instance"),
		systemd.PropType("oneshot"),
		systemd.PropExecStart([]string{"/bin/true"}, false),
		systemd.PropRequires(name),
		systemdconn.Property("CollectMode", "inactive-or-failed"),
	}
	_, err := conn.StartTransientUnitAux(ctx, "start-"+name, "fail", starter, []systemd.PropertyCollection{unit}, nil)
	return err
}

// process returns the properties that make the supervisor the unit's main process.
func (l units) process(self string, m machine.Machine) []systemd.Property {
	dir := strings.ReplaceAll(m.Dir(), "$", "$$") // or systemd would expand variables
	command := []string{self, "shim", supervisor.VerbUnit, dir}
	if unshare, err := exec.LookPath("unshare"); err == nil { // starts much faster than this program
		self = strings.ReplaceAll(self, "$", "$$")
		command = []string{unshare, "--mount", "--propagation=unchanged", self, "shim", supervisor.VerbRun, dir}
	}
	return []systemd.Property{
		systemd.PropSlice(l.opts.CgroupPrefix + ".slice"),
		systemd.PropBefore(l.opts.shutdownUnit()),
		hostunit.AfterNetwork(),
		systemd.PropExecStart(command, false),
		systemdconn.Property("Environment", l.opts.environ()),
	}
}

// unitProperties returns the properties that `systemd-run` takes as -p NAME=VALUE.
func unitProperties(r machine.Record) []systemd.Property {
	return []systemd.Property{
		systemd.PropDescription(fmt.Sprintf("muster instance %s, generation %d", r.Spec.Instance, r.Spec.Generation)),
		systemd.PropType("notify"),
		systemdconn.Property("NotifyAccess", "all"),
		systemdconn.Property("TimeoutStartUSec", micros(r.StartTimeout+time.Minute)), // the supervisor times out first
		systemdconn.Property("TimeoutStopUSec", micros(max(stopTimeout, r.StopGraceOr(0)+5*time.Second))),
		systemdconn.Property("KillMode", "mixed"), // only the supervisor gets SIGTERM, and it stops the payload
		systemdconn.Property("CollectMode", "inactive-or-failed"),
		systemdconn.Property("Delegate", true),
		systemdconn.Property("OOMPolicy", "continue"),
		systemdconn.Property("OOMScoreAdjust", int32(-1000)), // the payload has a higher score
		systemdconn.Property("MemoryMax", uint64(r.Limits.MemoryMB)<<20),
		systemdconn.Property("MemorySwapMax", uint64(0)),
		systemdconn.Property("TasksMax", uint64(r.Limits.Processes)),
	}
}

func micros(d time.Duration) uint64 { return uint64(d.Microseconds()) }

func isUnitThere(err error) bool {
	failure, ok := errors.AsType[dbus.Error](err)
	return ok && failure.Name == "org.freedesktop.systemd1.UnitExists"
}

// stopUnit makes systemd end a unit, or cancel its start. A unit that does not exist is no error.
func stopUnit(ctx context.Context, name string) error {
	err := systemdconn.Call(ctx, func(ctx context.Context, conn *systemd.Conn) error {
		_, err := conn.StopUnitContext(ctx, name, "replace", nil)
		return err
	})
	if failure, ok := errors.AsType[dbus.Error](err); ok && failure.Name == "org.freedesktop.systemd1.NoSuchUnit" {
		return nil
	}
	return err
}
