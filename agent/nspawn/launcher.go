package nspawn

import (
	"context"
	"log/slog"
	"os"
	"sync"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
	"github.com/muster-cloud/muster/model"
)

// Launcher selects how machines are started, and who manages their cgroups.
type Launcher string

// Values of Launcher.
const (
	// Auto is Systemd if that works on the host, else Direct.
	Auto Launcher = "auto"
	// Systemd makes the host's systemd run each machine as a transient unit.
	Systemd Launcher = "systemd"
	// Direct creates cgroups below the agent's own, for hosts that systemd does not run.
	Direct Launcher = "direct"
)

// launcher has the operations that depend on who manages the host's cgroups.
type launcher interface {
	// check returns an UNAVAILABLE error that names what the host lacks.
	check(ctx context.Context) error
	// hasten shortens the move of a new supervisor into its cgroup, if possible. It returns when that is done.
	hasten()
	// place records which cgroups the machine will have.
	place(ctx context.Context, r *machine.Record) error
	// prepare creates these cgroups, unless systemd does. It sets all limits except the CPU quota, which would slow
	// down the start: the supervisor sets that before the payload runs.
	prepare(r machine.Record) error
	// start runs a supervisor that outlives the agent. It returns the process if that is a child, else nil.
	start(ctx context.Context, m machine.Machine, r machine.Record, to handover) (*os.Process, error)
	// startCompanion does the same for the process net or ingress, with its directory.
	startCompanion(ctx context.Context, verb, dir string) (*os.Process, error)
}

// handover has what a supervisor gets: its verb, the machine's lock, and the pipe on which it reports that the payload
// runs.
type handover struct {
	verb        string
	lock, ready *os.File
}

// choice caches the launcher in use.
type choice struct {
	mu sync.Mutex
	launcher
}

// launcher returns the launcher for new machines. The first call decides what Auto means.
func (d *Driver) launcher(ctx context.Context) launcher {
	d.choice.mu.Lock()
	defer d.choice.mu.Unlock()
	if d.choice.launcher == nil {
		d.choice.launcher = d.decide(ctx)
	}
	return d.choice.launcher
}

func (d *Driver) decide(ctx context.Context) launcher {
	direct, units := direct{opts: d.opts}, units{opts: d.opts}
	switch d.opts.Launcher {
	case Direct:
		return direct
	case Systemd:
		return units
	}
	if !systemdconn.RunsSystemd() {
		return direct
	}
	if err := units.check(context.WithoutCancel(ctx)); err != nil { // the decision is for all callers
		d.opts.Logger.Log(ctx, slog.LevelWarn, "systemd cannot launch instances; the agent does it itself", "err", err)
		return direct
	}
	return units
}

// validate returns an INVALID error for an unknown launcher.
func (l Launcher) validate() error {
	switch l {
	case Auto, Systemd, Direct:
		return nil
	}
	return model.Errorf(model.Invalid, "%.80q is not a launcher; use auto, systemd or direct", string(l))
}

// environ returns the environment of a supervisor.
func (o Options) environ() []string {
	return append([]string{"PATH=" + os.Getenv("PATH"), "LANG=C.UTF-8"}, o.Environ...)
}

// self returns the binary with the command `shim`.
func (o Options) self() (string, error) {
	if o.Self != "" {
		return o.Self, nil
	}
	return os.Executable()
}
