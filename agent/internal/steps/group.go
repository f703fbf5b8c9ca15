package steps

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/model"
)

// DisksOf returns the disks of machines, sorted.
func DisksOf(machines []driver.Status) []string {
	disks := make([]string, 0, len(machines))
	for _, m := range machines {
		disks = append(disks, DiskOf(m.Spec.Machine))
	}
	slices.Sort(disks)
	return slices.Compact(disks)
}

// Group has everything that shares a disk: the assignment of an instance, and its machines by rising generation.
type Group struct {
	Wanted   *model.Assignment // nil: the assignments do not contain it
	Machines []driver.Status
}

// StopGrace returns the time that the instance gets to stop, which covers that of each of its services.
func (g *Group) StopGrace(fallback time.Duration) time.Duration {
	if g.Wanted == nil {
		return fallback
	}
	grace := fallback
	for _, machine := range g.Machines {
		grace = max(grace, machine.StopGrace)
	}
	grace = g.Wanted.Runtime.StopGraceOr(grace)
	for _, service := range g.Wanted.Services {
		grace = max(grace, service.Runtime.StopGraceOr(fallback))
	}
	return grace
}

// DiskOf returns the name of a machine without its generation. It names the disk that all generations share.
func DiskOf(machine string) string {
	disk, _, _ := strings.CutLast(machine, "-")
	return disk
}

// GroupByDisk groups assignments and machines by disk.
func GroupByDisk(desired *model.Assignments, machines []driver.Status) map[string]*Group {
	groups := map[string]*Group{}
	groupOf := func(disk string) *Group {
		if groups[disk] == nil {
			groups[disk] = &Group{}
		}
		return groups[disk]
	}
	for _, machine := range machines {
		group := groupOf(machine.Spec.Disk)
		group.Machines = append(group.Machines, machine)
	}
	if desired != nil {
		for _, assignment := range desired.Instances {
			groupOf(DiskOf(assignment.Machine)).Wanted = assignment
		}
	}
	for _, group := range groups {
		slices.SortFunc(group.Machines,
			func(left, right driver.Status) int { return cmp.Compare(left.Spec.Generation, right.Spec.Generation) })
	}
	return groups
}

// NextAction returns the next action on a disk, and the name of its machine. Machines that are missing in the
// assignments, or are of a newer generation, are left alone.
func (g *Group) NextAction(marks Marks) (Verb, string) {
	for _, machine := range g.Machines {
		if marks.Remove[machine.Spec.Machine] {
			return Remove, machine.Spec.Machine
		}
	}
	if g.Wanted == nil || marks.isTerminated(DiskOf(g.Wanted.Machine)) {
		return Nothing, ""
	}
	switch g.Wanted.Desired {
	case model.WantTerminated:
		if len(g.Machines) > 0 {
			return Remove, g.Machines[0].Spec.Machine
		}
	case model.WantStopped:
		for _, machine := range g.Machines {
			if machine.State != driver.Exited && machine.Spec.Generation <= g.Wanted.Generation {
				return Stop, machine.Spec.Machine
			}
		}
	case model.WantRunning:
		if !g.Wanted.Ended {
			return g.nextActionToRun(marks)
		}
	}
	return Nothing, ""
}

// nextActionToRun returns the next action towards running the wanted generation.
func (g *Group) nextActionToRun(marks Marks) (Verb, string) {
	for _, machine := range g.Machines {
		if machine.Spec.Generation < g.Wanted.Generation && machine.State != driver.Exited {
			return Stop, machine.Spec.Machine
		}
	}
	switch newest := g.Newest(); {
	case marks.Failed[g.Wanted.Machine] != "":
		return Nothing, ""
	case newest == nil || newest.Spec.Generation < g.Wanted.Generation:
		return Launch, g.Wanted.Machine
	case newest.State == driver.Running && g.Machines[0].State == driver.Exited:
		return Remove, g.Machines[0].Spec.Machine // its successor was interrupted before it could do that
	case newest.State == driver.Exited && marks.wasInterrupted(*newest) && g.ShouldRevive(*newest):
		return Relaunch, g.Wanted.Machine
	}
	return Nothing, ""
}

// DrainingMachine returns the running machine that drains before it is stopped or replaced, and the time left; nil:
// there is none. fetched is when the assignments were fetched.
func (g *Group) DrainingMachine(marks Marks, fetched time.Time) (draining *driver.Status, left time.Duration) {
	if g.Wanted == nil || g.Wanted.Ended || marks.isTerminated(DiskOf(g.Wanted.Machine)) {
		return nil, 0
	}
	left = g.Wanted.Drain - time.Since(fetched)
	if left <= 0 {
		return nil, 0
	}
	for i := range g.Machines {
		machine := &g.Machines[i]
		ends := g.Wanted.Desired != model.WantRunning || machine.Spec.Generation < g.Wanted.Generation
		if ends && machine.State == driver.Running && machine.Spec.Generation <= g.Wanted.Generation {
			return machine, left
		}
	}
	return nil, 0
}

// ShouldRevive reports whether a machine should run again if a restart of the host has ended it, or its launch was
// interrupted. The command of an ephemeral instance may have begun in both cases, and must not run twice. The
// machine's own record counts too, because a server that was restored from a backup may not know how it was launched.
func (g *Group) ShouldRevive(machine driver.Status) bool {
	if g.IsEphemeral() || machine.Spec.Ephemeral {
		return false
	}
	isAssigned := g.Wanted != nil && g.Wanted.Machine == machine.Spec.Machine
	return isAssigned && g.Wanted.Desired == model.WantRunning && !g.Wanted.Ended
}

// IsEphemeral reports whether the disk is assigned to an ephemeral instance.
func (g *Group) IsEphemeral() bool { return g.Wanted != nil && g.Wanted.Ephemeral }

// NeedsGracefulStop reports whether a machine has to be stopped before it is removed.
func (g *Group) NeedsGracefulStop(name string) bool {
	return slices.ContainsFunc(g.Machines, func(machine driver.Status) bool {
		return machine.Spec.Machine == name && machine.State == driver.Running && machine.Graceful
	})
}

// StopsSlowly reports whether the newest machine needs more than the usual time to stop.
func (g *Group) StopsSlowly() bool { return len(g.Machines) > 0 && g.Newest().StopGrace > 0 }

// HasLiveMachine reports whether at least one generation has not ended.
func (g *Group) HasLiveMachine() bool {
	return slices.ContainsFunc(g.Machines, func(machine driver.Status) bool { return machine.State != driver.Exited })
}

// IsPreparing reports whether a generation is being launched.
func (g *Group) IsPreparing() bool {
	return slices.ContainsFunc(g.Machines, func(machine driver.Status) bool {
		return machine.State == driver.Preparing
	})
}

// Newest returns the machine of the highest generation; nil: there is none.
func (g *Group) Newest() *driver.Status {
	if len(g.Machines) == 0 {
		return nil
	}
	return &g.Machines[len(g.Machines)-1]
}

// WritableVolumes returns the volumes to which the instance of a disk can write.
func (g *Group) WritableVolumes() []string {
	names := slices.Collect(maps.Keys(volumes.WrittenBy(g.Machines)))
	if g.Wanted != nil {
		for _, mount := range g.Wanted.Volumes {
			if mount.Name != "" && !mount.ReadOnly {
				names = append(names, mount.Name)
			}
		}
	}
	return names
}
