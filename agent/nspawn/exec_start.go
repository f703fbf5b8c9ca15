package nspawn

import (
	"errors"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/internal/smallheap"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
)

// startCommand runs execOrder.run in the background, and closes the files. If muster-init forks the command and nothing
// else is to be done in the machine, as for a health check, that saves a start of this program.
func (d *Driver) startCommand(o execOrder, stdio [3]*os.File, control *os.File) (wait func() error, err error) {
	closeFiles := func() {
		for _, f := range append(stdio[:], control) {
			_ = f.Close() // some are the same
		}
	}
	if o.Socket != "" && o.Busybox == "" && o.Window == nil {
		if stopGuard, err := startGuard(o.Group); err == nil {
			var running errgroup.Group
			running.Go(func() error {
				defer stopGuard()
				defer closeFiles()
				return o.run(stdio, control, cgroup.Group{})
			})
			return running.Wait, nil
		}
	}
	defer closeFiles()
	cmd, sealed, err := d.shimCommand(verbExec, "-")
	if err != nil {
		return nil, err
	}
	defer sealed.Close()
	given, err := handOver(o)
	if err != nil {
		return nil, err
	}
	defer given.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdio[0], stdio[1], stdio[2]
	cmd.ExtraFiles = []*os.File{given, control}
	return cmd.Wait, cmd.Start()
}

// startGuard starts a muster-shim that kills and removes a group if this process ends before it has called stop.
func startGuard(group cgroup.Group) (stop func(), err error) {
	small, err := openShim()
	if err != nil {
		return nil, err
	}
	defer small.Close()
	plan, err := handOver(shim.Plan{Role: shim.Command, Group: cgroupfs.Of(group.Dirs), Agent: logFD + 1})
	if err != nil {
		return nil, err
	}
	defer plan.Close()
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := sealedCommand(small, []string{shim.Name, "shim", verbExec, "-"}, smallheap.Environ())
	cmd.Stdin = plan
	cmd.ExtraFiles = []*os.File{theirs}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	return func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		_ = ours.Close()
	}, nil
}
