package nspawn

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/apporder"
	"github.com/muster-cloud/muster/agent/internal/hostunit"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// verbShutdown stops everything of a state directory, if the host is shutting down.
const verbShutdown = "shutdown"

var _ apporder.Host = (*Driver)(nil)

func (o Options) shutdownName() string {
	return fmt.Sprintf("shutdown-%.4x", sha256.Sum256([]byte(o.StateDir)))
}

func (o Options) shutdownUnit() string { return o.CgroupPrefix + "-" + o.shutdownName() + ".service" }

// shutdownFile has the apporder.Plan. It is in memory, so a full disk does not matter.
func (o Options) shutdownFile() string { return "/run/muster-agent/" + o.shutdownName() + ".json" }

// PlanShutdown is for the agent's own use. It has systemd stop the services by a plan when the host shuts down. An empty
// plan withdraws that. On a host that systemd does not run, it does nothing.
func (d *Driver) PlanShutdown(ctx context.Context, plan []byte) error {
	if _, ok := d.launcher(ctx).(units); !ok && (units{opts: d.opts}).check(ctx) != nil {
		return nil
	}
	if len(plan) == 0 {
		_ = os.Remove(d.opts.shutdownFile()) // it may not exist
		return stopUnit(ctx, d.opts.shutdownUnit())
	}
	return errors.Join(d.storeShutdownPlan(plan), d.startShutdownHook(ctx))
}

func (d *Driver) storeShutdownPlan(text []byte) error {
	var plan apporder.Plan
	if err := json.Unmarshal(text, &plan); err != nil {
		return err
	}
	file := d.opts.shutdownFile()
	if plan.Graces == nil && machine.Exists(file) { // an earlier agent knew more
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return replace.File(file, text)
}

func (d *Driver) startShutdownHook(ctx context.Context) error {
	self, err := d.opts.self()
	if err != nil {
		return err
	}
	return systemdconn.Call(ctx, func(ctx context.Context, conn *systemd.Conn) error {
		if found, err := hostunit.StartExisting(ctx, conn, d.opts.shutdownUnit()); found {
			return err
		}
		hook := hostunit.Hook{
			Name:    d.opts.shutdownUnit(),
			Command: []string{self, "shim", verbShutdown, strings.ReplaceAll(d.opts.StateDir, "$", "$$")},
			Slice:   d.opts.CgroupPrefix + ".slice",
			Paths:   append([]string{self, d.opts.StateDir}, d.opts.HostPaths...),
		}
		for _, r := range d.liveRecords() {
			hook.Paths = append(hook.Paths, mountedPaths(r)...)
			if r.Unit != "" {
				hook.Instances = append(hook.Instances, r.Unit)
			}
		}
		return hook.Create(ctx, conn)
	})
}

// mountedPaths returns the paths of the host that a machine uses.
func mountedPaths(r machine.Record) []string {
	paths := []string{r.Root, r.Disk}
	for _, b := range r.Binds {
		paths = append(paths, filepath.Join(b.Root, b.Rel))
	}
	return paths
}

// liveRecords returns the records of the machines that have not ended, by name. systemd alone stops a machine whose
// record cannot be read.
func (d *Driver) liveRecords() map[string]machine.Record {
	records := map[string]machine.Record{}
	names, _ := d.names()
	for _, name := range names {
		m := d.machine(name)
		if r, err := m.Record(); err == nil && !m.Has("exit.json") {
			records[name] = r
		}
	}
	return records
}

// runShutdown stops the services, dependents first, and then the machines.
func runShutdown(stateDir string) error {
	endAtSignals()
	if !systemdconn.HostStops() {
		return nil
	}
	ctx := context.Background()
	d := New(Options{StateDir: stateDir, Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	plan := apporder.Plan{Grace: stopTimeout}
	text, _ := os.ReadFile(d.opts.shutdownFile())
	if json.Unmarshal(text, &plan) != nil {
		d.opts.Logger.Warn("the order of the apps is unknown; stopping all at once")
	}
	records := d.liveRecords()
	services, err := d.serviceNames("")
	stops := map[string][]func(){}
	for _, name := range services {
		ref := machine.RefOf(name)
		spec := records[ref.Machine].Spec
		grace, known := plan.Graces[ref.Name]
		if !known {
			grace = spec.Runtime.StopGraceOr(plan.Grace)
		}
		app := apporder.Key(spec.Project, spec.App)
		stops[app] = append(stops[app], func() { d.shutDownService(ctx, ref, grace) })
	}
	plan.Needs.StopAll(stops)
	var machines sync.WaitGroup
	for _, r := range records {
		machines.Go(func() { d.shutDownMachine(ctx, r, max(stopTimeout, r.StopGraceOr(plan.Grace))) })
	}
	machines.Wait()
	return err
}

func (d *Driver) shutDownService(ctx context.Context, ref driver.ProcessRef, grace time.Duration) {
	r, _, _ := d.serviceAt(ref).Service() // with a damaged record, it gets SIGTERM
	status, err := d.StopProcess(ctx, ref, driver.Stop{Signal: r.Spec.StopSignal, Grace: grace})
	if err != nil {
		d.opts.Logger.Error("a service could not be stopped", "process", ref.String(), "err", err)
	} else if status.Overdue {
		d.opts.Logger.Warn("a process was killed after its grace period", "process", ref.String())
	}
}

// shutDownMachine signals the supervisor as systemd would. Unlike after Stop, the next boot starts the machine again.
func (d *Driver) shutDownMachine(ctx context.Context, r machine.Record, grace time.Duration) {
	m := d.machine(r.Spec.Machine)
	p, err := m.Progress()
	if err != nil || p.Supervisor.Signal(unix.SIGTERM) != nil {
		return // it is left to systemd
	}
	graceful, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	if d.awaitEnd(graceful, m) != nil {
		d.opts.Logger.Warn("an instance is killed after its grace period", "machine", m.Name)
		_ = killMachine(m, r, false) // systemd kills what remains
	}
}
