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

// place has everything that shares a disk: the assignment of an instance, and its machines by rising generation.
type place struct {
	wanted   *model.Assignment // nil: the assignments do not contain it
	machines []driver.Status
}

// stopGrace returns the time that the instance gets to stop, which covers that of each of its services.
func (p *place) stopGrace(fallback time.Duration) time.Duration {
	if p.wanted == nil {
		return fallback
	}
	grace := fallback
	for _, m := range p.machines {
		grace = max(grace, m.StopGrace)
	}
	grace = p.wanted.Runtime.StopGraceOr(grace)
	for _, s := range p.wanted.Services {
		grace = max(grace, s.Runtime.StopGraceOr(fallback))
	}
	return grace
}

// diskOf returns the name of a machine without its generation. It names the disk that all generations share.
func diskOf(machine string) string {
	i := strings.LastIndexByte(machine, '-')
	if i < 0 {
		return machine
	}
	return machine[:i]
}

// places groups assignments and machines by disk.
func places(desired *model.Assignments, machines []driver.Status) map[string]*place {
	all := map[string]*place{}
	at := func(disk string) *place {
		if all[disk] == nil {
			all[disk] = &place{}
		}
		return all[disk]
	}
	for _, m := range machines {
		p := at(m.Spec.Disk)
		p.machines = append(p.machines, m)
	}
	if desired != nil {
		for _, w := range desired.Instances {
			at(diskOf(w.Machine)).wanted = w
		}
	}
	for _, p := range all {
		slices.SortFunc(p.machines,
			func(m, n driver.Status) int { return cmp.Compare(m.Spec.Generation, n.Spec.Generation) })
	}
	return all
}

// marks has the agent's own knowledge of machines, which drivers do not report.
type marks struct {
	failed map[string]string // why a launch could not be attempted
	remove map[string]bool   // named by the registry as terminated
	revive map[string]bool   // ended by a restart of the host
	past   map[string]bool   // had ended before this agent started, and stay ended
}

// shutDown reports whether the host's shutdown has ended a machine. The agent may see that when systemd stops it later
// than the machine. The next agent starts the machine again.
func (k marks) shutDown(m driver.Status) bool {
	return m.State == driver.Exited && endCode(m) == model.BecauseNodeRestarted && !k.past[m.Spec.Machine]
}

// abortedShutdown reports whether a machine has to be started again because the host did not shut down after all.
func (k marks) abortedShutdown(m driver.Status) bool {
	return k.shutDown(m) && time.Since(m.Ended) > shutdownTime
}

// over reports whether the registry has named a machine of a disk as terminated. Assignments that still contain it are
// older.
func (k marks) over(disk string) bool {
	for machine := range k.remove {
		if diskOf(machine) == disk {
			return true
		}
	}
	return false
}

// next returns the next step at a place. Machines that are missing in the assignments, or are of a newer generation,
// are left alone.
func (p *place) next(k marks) (verb, string) {
	for _, m := range p.machines {
		if k.remove[m.Spec.Machine] {
			return remove, m.Spec.Machine
		}
	}
	if p.wanted == nil || k.over(diskOf(p.wanted.Machine)) {
		return nothing, ""
	}
	switch p.wanted.Desired {
	case model.WantTerminated:
		if len(p.machines) > 0 {
			return remove, p.machines[0].Spec.Machine
		}
	case model.WantStopped:
		for _, m := range p.machines {
			if m.State != driver.Exited && m.Spec.Generation <= p.wanted.Generation {
				return stop, m.Spec.Machine
			}
		}
	case model.WantRunning:
		if !p.wanted.Ended {
			return p.run(k)
		}
	}
	return nothing, ""
}

// run returns the next step towards running the wanted generation.
func (p *place) run(k marks) (verb, string) {
	for _, m := range p.machines {
		if m.Spec.Generation < p.wanted.Generation && m.State != driver.Exited {
			return stop, m.Spec.Machine
		}
	}
	switch newest := p.newest(); {
	case k.failed[p.wanted.Machine] != "":
		return nothing, ""
	case newest == nil || newest.Spec.Generation < p.wanted.Generation:
		return launch, p.wanted.Machine
	case newest.State == driver.Running && p.machines[0].State == driver.Exited:
		return remove, p.machines[0].Spec.Machine // its successor was interrupted before it could do that
	case newest.State == driver.Exited &&
		(newest.Cut || k.revive[newest.Spec.Machine] || k.abortedShutdown(*newest)) && p.revives(*newest):
		return relaunch, p.wanted.Machine
	}
	return nothing, ""
}

// drained returns the running machine that drains before it is stopped or replaced, and the time left; nil: there is
// none. fetched is when the assignments were fetched.
func (p *place) drained(k marks, fetched time.Time) (machine *driver.Status, left time.Duration) {
	if p.wanted == nil || p.wanted.Ended || k.over(diskOf(p.wanted.Machine)) {
		return nil, 0
	}
	if left = p.wanted.Drain - time.Since(fetched); left <= 0 {
		return nil, 0
	}
	for i := range p.machines {
		m := &p.machines[i]
		ends := p.wanted.Desired != model.WantRunning || m.Spec.Generation < p.wanted.Generation
		if ends && m.State == driver.Running && m.Spec.Generation <= p.wanted.Generation {
			return m, left
		}
	}
	return nil, 0
}

// revives reports whether a machine should run again if a restart of the host has ended it, or its launch was
// interrupted.
func (p *place) revives(m driver.Status) bool {
	w := p.wanted
	return w != nil && w.Machine == m.Spec.Machine && w.Desired == model.WantRunning && !w.Ended
}

// stopsFirst reports whether a machine has to be stopped before it is removed.
func (p *place) stopsFirst(machine string) bool {
	return slices.ContainsFunc(p.machines, func(m driver.Status) bool {
		return m.Spec.Machine == machine && m.State == driver.Running && m.Graceful
	})
}

// stopsSlowly reports whether the newest machine needs more than the usual time to stop.
func (p *place) stopsSlowly() bool { return len(p.machines) > 0 && p.newest().StopGrace > 0 }

// lives reports whether at least one generation has not ended.
func (p *place) lives() bool {
	return slices.ContainsFunc(p.machines, func(m driver.Status) bool { return m.State != driver.Exited })
}

// prepares reports whether a generation is being launched.
func (p *place) prepares() bool {
	return slices.ContainsFunc(p.machines, func(m driver.Status) bool { return m.State == driver.Preparing })
}

// newest returns the machine of the highest generation; nil: there is none.
func (p *place) newest() *driver.Status {
	if len(p.machines) == 0 {
		return nil
	}
	return &p.machines[len(p.machines)-1]
}

// writableVolumes returns the volumes to which the instance of a place can write.
func (p *place) writableVolumes() []string {
	names := slices.Collect(maps.Keys(volumes.WrittenBy(p.machines)))
	if p.wanted != nil {
		for _, m := range p.wanted.Volumes {
			if m.Name != "" && !m.ReadOnly {
				names = append(names, m.Name)
			}
		}
	}
	return names
}
