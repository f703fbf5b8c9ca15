package nspawn

import (
	"errors"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/internal/smallheap"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
)

// startCommand runs ExecOrder.Run in the background, and closes the files. If muster-init forks the command and nothing
// else is to be done in the machine, as for a health check, that saves a start of this program.
// inputHold has the files of a pid1.InputHold, or is empty.
func (d *Driver) startCommand(
	o machine.ExecOrder, stdio [3]*os.File, control *os.File, inputHold []*os.File,
) (wait func() error, err error) {
	defer func() {
		for _, f := range inputHold {
			_ = f.Close() // the guard or the supervisor has a copy
		}
	}()
	o.HoldsInput = len(inputHold) > 0
	closeFiles := func() {
		for _, f := range append(stdio[:], control) {
			_ = f.Close() // some are the same
		}
	}
	if o.Socket != "" && o.Busybox == "" && o.Window == nil {
		if stopGuard, err := startGuard(o.Group, inputHold); err == nil {
			var running errgroup.Group
			running.Go(func() error {
				defer stopGuard()
				defer closeFiles()
				return o.Run(stdio, control, cgroup.Group{})
			})
			return running.Wait, nil
		}
	}
	defer closeFiles()
	cmd, sealed, err := d.shimCommand(supervisor.VerbExec, "-")
	if err != nil {
		return nil, err
	}
	defer sealed.Close()
	given, err := machine.WriteOrder(o)
	if err != nil {
		return nil, err
	}
	defer given.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdio[0], stdio[1], stdio[2]
	cmd.ExtraFiles = append([]*os.File{given, control}, inputHold...)
	return cmd.Wait, cmd.Start()
}

// startGuard starts a muster-shim that kills and removes a group if this process ends before it has called stop.
func startGuard(group cgroup.Group, inputHold []*os.File) (stop func(), err error) {
	small, err := machine.OpenShim()
	if err != nil {
		return nil, err
	}
	defer small.Close()
	watch := shim.Plan{Role: shim.Command, Group: cgroupfs.Of(group.Dirs), Agent: supervisor.LogFD + 1}
	if len(inputHold) > 0 {
		watch.InputPipe, watch.InputLink = watch.Agent+1, watch.Agent+2
	}
	plan, err := machine.WriteOrder(watch)
	if err != nil {
		return nil, err
	}
	defer plan.Close()
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := sealedCommand(small, []string{shim.Name, "shim", supervisor.VerbExec, "-"}, smallheap.Environ())
	cmd.Stdin = plan
	cmd.ExtraFiles = append([]*os.File{theirs}, inputHold...)
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	return func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		_ = ours.Close()
	}, nil
}
