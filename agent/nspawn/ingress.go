package nspawn

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/muster-cloud/muster/agent/internal/ingress"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// verbIngress runs the process ingress instead of a supervisor.
const verbIngress = "ingress"

func runIngress(dir string) error {
	if err := joinCompanionGroup(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	return ingress.Run(ctx, dir)
}

// IngressHost returns how the agent runs the ingress on this node.
func (d *Driver) IngressHost() ingress.Host {
	dir := filepath.Join(d.opts.StateDir, "ingress")
	program, _ := d.opts.self() // Start reports the error
	return ingress.Host{
		Dir:     dir,
		Program: program,
		Start: func(ctx context.Context) (*os.Process, error) {
			return d.launcher(ctx).startCompanion(ctx, verbIngress, dir)
		},
		Release: d.removeSupervisorGroup,
		Logs:    d.appLogs(),
	}
}

// removeSupervisorGroup removes the cgroups that the ingress has kept after the last machine.
func (d *Driver) removeSupervisorGroup() {
	d.mu.Lock()
	defer d.mu.Unlock()
	launcher := direct{opts: d.opts}
	var r machine.Record
	if names, _ := d.names(); len(names) == 0 && launcher.place(context.Background(), &r) == nil {
		launcher.clear(r)
	}
}
