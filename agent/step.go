package agent

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/model"
)

// shutdownTime is the time after which an agent that still runs concludes that the host does not shut down.
const shutdownTime = 5 * time.Minute

// verb is an action on a machine.
type verb string

const (
	nothing  verb = ""
	launch   verb = "launch"
	relaunch verb = "relaunch" // the same generation again, on its disk
	stop     verb = "stop"
	remove   verb = "remove"
)

// chosen and done return the failpoints before and after the action.
func (v verb) chosen() failpoint.Step { return failpoint.Step(v + ":chosen") }
func (v verb) done() failpoint.Step   { return failpoint.Step(v + ":done") }

// step is one action on one machine.
type step struct {
	verb     verb
	machine  string
	wanted   *model.Assignment // launch, relaunch: the assignment
	subnet   string            // launch: the subnet of the instance's address
	epoch    string            // launch: the epoch of the assignment
	newDisk  bool              // launch: no earlier generation has left a disk
	graceful bool              // remove: stop the machine first
	grace    time.Duration     // stop, remove: the time until the machine is killed
	volumes  []string          // to which the machine can write
}

func (s step) startsMachine() bool { return s.verb == launch || s.verb == relaunch }

// diskGroup has everything that shares a disk: the assignment of an instance, and its machines by rising generation.
type diskGroup struct {
	wanted   *model.Assignment // nil: the assignments do not contain it
	machines []driver.Status
}

// stopGrace returns the time that the instance gets to stop, which covers that of each of its services.
func (g *diskGroup) stopGrace(fallback time.Duration) time.Duration {
	if g.wanted == nil {
		return fallback
	}
	grace := fallback
	for _, machine := range g.machines {
		grace = max(grace, machine.StopGrace)
	}
	grace = g.wanted.Runtime.StopGraceOr(grace)
	for _, service := range g.wanted.Services {
		grace = max(grace, service.Runtime.StopGraceOr(fallback))
	}
	return grace
}

// diskOf returns the name of a machine without its generation. It names the disk that all generations share.
func diskOf(machine string) string {
	disk, _, _ := strings.CutLast(machine, "-")
	return disk
}

// groupByDisk groups assignments and machines by disk.
func groupByDisk(desired *model.Assignments, machines []driver.Status) map[string]*diskGroup {
	groups := map[string]*diskGroup{}
	groupOf := func(disk string) *diskGroup {
		if groups[disk] == nil {
			groups[disk] = &diskGroup{}
		}
		return groups[disk]
	}
	for _, machine := range machines {
		group := groupOf(machine.Spec.Disk)
		group.machines = append(group.machines, machine)
	}
	if desired != nil {
		for _, assignment := range desired.Instances {
			groupOf(diskOf(assignment.Machine)).wanted = assignment
		}
	}
	for _, group := range groups {
		slices.SortFunc(group.machines,
			func(left, right driver.Status) int { return cmp.Compare(left.Spec.Generation, right.Spec.Generation) })
	}
	return groups
}

// marks has the agent's own knowledge of machines, which drivers do not report.
type marks struct {
	failed map[string]string // why a launch could not be attempted
	remove map[string]bool   // named by the registry as terminated
	revive map[string]bool   // ended by a restart of the host
	past   map[string]bool   // had ended before this agent started, and stay ended
}

// endedByShutdown reports whether the host's shutdown has ended a machine. The agent may see that when systemd stops it
// later than the machine. The next agent starts the machine again.
func (m marks) endedByShutdown(machine driver.Status) bool {
	endedWithHost := machine.State == driver.Exited && endCode(machine) == model.BecauseNodeRestarted
	return endedWithHost && !m.past[machine.Spec.Machine]
}

// endedByAbortedShutdown reports whether a machine has to be started again because the host did not shut down after
// all.
func (m marks) endedByAbortedShutdown(machine driver.Status) bool {
	return m.endedByShutdown(machine) && time.Since(machine.Ended) > shutdownTime
}

// wasInterrupted reports whether a machine's launch was cut short, or a restart or an aborted shutdown of the host has
// ended it.
func (m marks) wasInterrupted(machine driver.Status) bool {
	return machine.Cut || m.revive[machine.Spec.Machine] || m.endedByAbortedShutdown(machine)
}

// isTerminated reports whether the registry has named a machine of a disk as terminated. Assignments that still contain
// it are older.
func (m marks) isTerminated(disk string) bool {
	for machine := range m.remove {
		if diskOf(machine) == disk {
			return true
		}
	}
	return false
}

// nextAction returns the next action on a disk, and the name of its machine. Machines that are missing in the
// assignments, or are of a newer generation, are left alone.
func (g *diskGroup) nextAction(marks marks) (verb, string) {
	for _, machine := range g.machines {
		if marks.remove[machine.Spec.Machine] {
			return remove, machine.Spec.Machine
		}
	}
	if g.wanted == nil || marks.isTerminated(diskOf(g.wanted.Machine)) {
		return nothing, ""
	}
	switch g.wanted.Desired {
	case model.WantTerminated:
		if len(g.machines) > 0 {
			return remove, g.machines[0].Spec.Machine
		}
	case model.WantStopped:
		for _, machine := range g.machines {
			if machine.State != driver.Exited && machine.Spec.Generation <= g.wanted.Generation {
				return stop, machine.Spec.Machine
			}
		}
	case model.WantRunning:
		if !g.wanted.Ended {
			return g.nextActionToRun(marks)
		}
	}
	return nothing, ""
}

// nextActionToRun returns the next action towards running the wanted generation.
func (g *diskGroup) nextActionToRun(marks marks) (verb, string) {
	for _, machine := range g.machines {
		if machine.Spec.Generation < g.wanted.Generation && machine.State != driver.Exited {
			return stop, machine.Spec.Machine
		}
	}
	switch newest := g.newest(); {
	case marks.failed[g.wanted.Machine] != "":
		return nothing, ""
	case newest == nil || newest.Spec.Generation < g.wanted.Generation:
		return launch, g.wanted.Machine
	case newest.State == driver.Running && g.machines[0].State == driver.Exited:
		return remove, g.machines[0].Spec.Machine // its successor was interrupted before it could do that
	case newest.State == driver.Exited && marks.wasInterrupted(*newest) && g.shouldRevive(*newest):
		return relaunch, g.wanted.Machine
	}
	return nothing, ""
}

// drainingMachine returns the running machine that drains before it is stopped or replaced, and the time left; nil:
// there is none. fetched is when the assignments were fetched.
func (g *diskGroup) drainingMachine(marks marks, fetched time.Time) (draining *driver.Status, left time.Duration) {
	if g.wanted == nil || g.wanted.Ended || marks.isTerminated(diskOf(g.wanted.Machine)) {
		return nil, 0
	}
	left = g.wanted.Drain - time.Since(fetched)
	if left <= 0 {
		return nil, 0
	}
	for i := range g.machines {
		machine := &g.machines[i]
		ends := g.wanted.Desired != model.WantRunning || machine.Spec.Generation < g.wanted.Generation
		if ends && machine.State == driver.Running && machine.Spec.Generation <= g.wanted.Generation {
			return machine, left
		}
	}
	return nil, 0
}

// shouldRevive reports whether a machine should run again if a restart of the host has ended it, or its launch was
// interrupted.
func (g *diskGroup) shouldRevive(machine driver.Status) bool {
	isAssigned := g.wanted != nil && g.wanted.Machine == machine.Spec.Machine
	return isAssigned && g.wanted.Desired == model.WantRunning && !g.wanted.Ended
}

// needsGracefulStop reports whether a machine has to be stopped before it is removed.
func (g *diskGroup) needsGracefulStop(name string) bool {
	return slices.ContainsFunc(g.machines, func(machine driver.Status) bool {
		return machine.Spec.Machine == name && machine.State == driver.Running && machine.Graceful
	})
}

// stopsSlowly reports whether the newest machine needs more than the usual time to stop.
func (g *diskGroup) stopsSlowly() bool { return len(g.machines) > 0 && g.newest().StopGrace > 0 }

// hasLiveMachine reports whether at least one generation has not ended.
func (g *diskGroup) hasLiveMachine() bool {
	return slices.ContainsFunc(g.machines, func(machine driver.Status) bool { return machine.State != driver.Exited })
}

// isPreparing reports whether a generation is being launched.
func (g *diskGroup) isPreparing() bool {
	return slices.ContainsFunc(g.machines, func(machine driver.Status) bool {
		return machine.State == driver.Preparing
	})
}

// newest returns the machine of the highest generation; nil: there is none.
func (g *diskGroup) newest() *driver.Status {
	if len(g.machines) == 0 {
		return nil
	}
	return &g.machines[len(g.machines)-1]
}

// writableVolumes returns the volumes to which the instance of a disk can write.
func (g *diskGroup) writableVolumes() []string {
	names := slices.Collect(maps.Keys(volumes.WrittenBy(g.machines)))
	if g.wanted != nil {
		for _, mount := range g.wanted.Volumes {
			if mount.Name != "" && !mount.ReadOnly {
				names = append(names, mount.Name)
			}
		}
	}
	return names
}
