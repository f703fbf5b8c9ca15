package nspawn

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// commandThreads is about the number of threads that the start of a command needs.
const commandThreads = 8

// processProblems returns the running instances that cannot start processes, or whose services cannot.
func (d *Driver) processProblems() (found []model.NodeConditionInput) {
	for _, r := range d.runningRecords() {
		if isOutOfProcesses(r) || hasServiceAtLimit(r) {
			found = append(found, model.NodeConditionInput{
				Code:    model.OutOfProcesses,
				Object:  r.Spec.Instance,
				Message: describeProcessLimit(r),
			})
		}
	}
	return found
}

func isOutOfProcesses(r machine.Record) bool { return r.Group.ProcessesLeft() < commandThreads }

// hasServiceAtLimit reports whether a service has used up its own limit, which is lower than that of its instance.
func hasServiceAtLimit(r machine.Record) bool {
	if r.Spec.Runtime.PidsLimit == nil {
		return false
	}
	dirs, _ := cgroupfs.Tree(cmp.Or(r.Group.Dirs["pids"], cgroupfs.Of(r.Group.Dirs).Unified)) // none after its end
	for _, dir := range dirs {
		group := cgroup.Group{Dirs: map[string]string{"pids": dir}}
		if isProcessGroup(filepath.Base(dir)) && group.ProcessesLeft() <= 0 {
			return true
		}
	}
	return false
}

func describeProcessLimit(r machine.Record) string {
	limit := cmp.Or(machine.OrZero(r.Spec.Runtime.PidsLimit), r.Limits.Processes)
	return fmt.Sprintf("instance %s has reached its limit of %d processes and threads, so it cannot start more: "+
		"run fewer of them, or for an app raise --pids-limit", r.Spec.Instance, limit)
}

// blameProcessLimit names the limit as the cause of a failed command. One that has run keeps its exit status.
func blameProcessLimit(r machine.Record, exit driver.Exit, err error, streams driver.Streams) (driver.Exit, error) {
	cause := describeProcessLimit(r)
	switch output := cmp.Or(streams.Stderr, streams.Stdout); {
	case err != nil:
		return exit, errors.New(cause)
	case exit.Failure != "":
		exit.Failure = cause
	case output != nil:
		_, _ = fmt.Fprintln(output, "muster: "+cause) // the caller may have left
	}
	return exit, nil
}
