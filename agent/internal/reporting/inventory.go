package reporting

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// Source is the state that a report is made from, in addition to the machines.
type Source struct {
	Desired *model.Assignments
	Fetched time.Time             // when Desired was fetched
	Busy    map[string]steps.Step // steps in progress, by disk
	Notes   map[string]string     // what machines wait for
	Former  []string              // the disks of machines from before the node joined again
	steps.Marks
}

// Reports returns a report of each machine on the node, and of each wanted machine that does not exist yet. If a
// machine is missing, the registry considers it removed.
func (s *Source) Reports(machines []driver.Status) []model.InstanceReportInput {
	all := make([]model.InstanceReportInput, 0, len(machines))
	for disk, group := range steps.GroupByDisk(s.Desired, machines) {
		all = append(all, s.reportDisk(group, s.Busy[disk])...)
	}
	slices.SortFunc(all, func(left, right model.InstanceReportInput) int {
		return cmp.Compare(left.Machine, right.Machine)
	})
	return all
}

func (s *Source) reportDisk(group *steps.Group, current steps.Step) []model.InstanceReportInput {
	var reports []model.InstanceReportInput
	pending := s.reportPending(group, current)
	for _, machine := range group.Machines {
		if pending != nil && (machine.Spec.Machine == pending.Machine || machine.State == driver.Exited) {
			continue // the pending generation replaces it
		}
		if newest := group.Newest(); machine.State == driver.Exited && newest.State != driver.Exited {
			continue // about to be removed, because its successor runs
		}
		reports = append(reports, s.reportMachine(group, machine, current))
	}
	if pending != nil {
		reports = append(reports, *pending)
	}
	return reports
}

// reportPending returns the report of a wanted generation that has no machine yet; nil: it has one, or needs none.
//
// A launch in progress counts as a live machine, although the driver may not list it yet. Otherwise the registry would
// conclude that the instance has ended, and give its address and its volumes to another one.
func (s *Source) reportPending(group *steps.Group, current steps.Step) *model.InstanceReportInput {
	assignment := group.Wanted
	if assignment == nil || assignment.Ended {
		return nil
	}
	starting := current.StartsMachine()
	if assignment.Desired == model.WantTerminated && !starting {
		return nil
	}
	newest := group.Newest()
	hasMachine := newest != nil && newest.Spec.Generation >= assignment.Generation
	isStillStarting := hasMachine && starting && current.Machine == newest.Spec.Machine
	if hasMachine && !isStillStarting {
		return nil
	}
	report := &model.InstanceReportInput{
		Machine:     assignment.Machine,
		Epoch:       s.Desired.Epoch,
		ID:          assignment.ID,
		Name:        nameOf(assignment.Name, string(assignment.ID)),
		Generation:  assignment.Generation,
		Status:      model.Provisioning,
		Addr:        assignment.Addr,
		CPULimit:    assignment.CPULimit,
		MemLimitMB:  assignment.MemLimitMB,
		BaseImage:   assignment.BaseImage,
		ImageDigest: assignment.ImageDigest,
		Record:      assignment.Record,
	}
	if assignment.Desired == model.WantRunning {
		report.Volumes = assignment.Volumes // a restored server may lack them
	}
	switch reason := s.Failed[assignment.Machine]; {
	case starting && current.Machine == assignment.Machine:
		report.Reason = s.Notes[assignment.Machine]
	case current.Verb == steps.Stop && assignment.Desired == model.WantRunning && group.StopsSlowly():
		report.Reason = "waiting until its previous run has shut down"
	case reason != "":
		report.Status, report.Reason = model.Failed, reason
		if assignment.Ephemeral { // programs read the result of such an instance by its code
			report.ReasonCode = model.BecauseStartFailed
		}
	case assignment.Desired == model.WantStopped && (starting || group.HasLiveMachine()):
		report.Status = model.Stopping // an earlier generation has not ended yet
	case assignment.Desired == model.WantStopped:
		report.Status, report.Reason = model.Stopped, "stopped before it was launched"
	default:
		if draining, _ := group.DrainingMachine(s.Marks, s.Fetched); draining != nil {
			report.Reason = "waiting until its previous run has drained"
		}
	}
	if report.Reason == "" && isKilled(newest) {
		report.Reason = "its previous run was " + killedReason
	}
	return report
}

const killedReason = "killed, because it did not stop within its stop grace"

// isKilled reports whether a stop has killed a machine, which may be nil. The service of an idle one says that itself.
func isKilled(machine *driver.Status) bool {
	return machine != nil && machine.Overdue && !machine.Spec.Idle
}

// nameOf returns the name that was given to an instance; empty: it has none, and its ID is used instead.
func nameOf(name, id string) string {
	if name == id {
		return ""
	}
	return name
}

// reportMachine returns the report of an existing machine.
func (s *Source) reportMachine(
	group *steps.Group, machine driver.Status, current steps.Step,
) model.InstanceReportInput {
	spec := &machine.Spec
	report := model.InstanceReportInput{
		Machine:           spec.Machine,
		Epoch:             spec.Epoch,
		ID:                model.InstanceID(spec.Instance),
		Name:              nameOf(spec.Hostname, spec.Instance),
		Generation:        spec.Generation,
		Addr:              withoutPrefixLength(spec.Addr),
		CPULimit:          spec.CPUPercent,
		MemLimitMB:        spec.MemoryMB,
		BaseImage:         spec.Image,
		ImageDigest:       spec.ImageDigest,
		Volumes:           spec.Mounts(),
		DiskLimitMB:       spec.DiskLimitMB,
		AddedCapabilities: spec.Capabilities,
		UserNamespace:     spec.Runtime.HasUserNamespace(),
		Record:            spec.Record,
	}
	if machine.UserData != "" {
		report.UserDataStatus, report.UserDataFailedUnit = &machine.UserData, machine.UserDataFailedUnit
	}
	if slices.Contains(s.Former, steps.DiskOf(spec.Machine)) {
		report.Epoch = "" // assigned to another node, even if the epoch is the same
	}
	isAssigned := group.Wanted != nil && group.Wanted.Machine == spec.Machine
	if isAssigned {
		report.Epoch = s.Desired.Epoch // even if the machine was assigned in an earlier epoch
	}
	switch {
	case machine.State == driver.Running:
		report.Status = model.Running
		report.PID = &machine.PID
		report.CapabilityMask = machine.Capabilities.Mask()
		if current.Machine == spec.Machine && (current.Verb == steps.Stop || current.Verb == steps.Remove) {
			report.Status = model.Stopping
		} else if machine.Booting {
			report.Status = model.Provisioning
			report.Reason, report.ReasonCode = "booting", model.BecauseBooting
		}
	case machine.State == driver.Preparing, s.willRevive(group, machine):
		report.Status = model.Provisioning
	default:
		report.Status = model.Failed
		report.Reason, report.ReasonCode = machine.Reason, machine.ReasonCode
		report.ExitCode, report.Output = machine.ExitCode, machine.Output
		hasSucceeded := machine.ExitCode != nil && *machine.ExitCode == 0
		isStopRequested := isAssigned && group.Wanted.Desired != model.WantRunning
		switch {
		case s.Failed[spec.Machine] != "":
			report.Reason, report.ReasonCode = s.Failed[spec.Machine], ""
		case isKilled(&machine):
			report.Status = model.Stopped
			report.Reason, report.ReasonCode = killedReason, model.BecauseKilledAfterGrace
		case isStopRequested || steps.EndCode(machine) == model.BecauseStopped || hasSucceeded:
			report.Status = model.Stopped
		}
	}
	return report
}

// willRevive reports whether a machine that has ended will probably be started again. If it were reported as ended, the
// registry would decide against that.
func (s *Source) willRevive(group *steps.Group, machine driver.Status) bool {
	again := machine.Cut || s.Revive[machine.Spec.Machine] || s.EndedByShutdown(machine)
	if !again || s.Failed[machine.Spec.Machine] != "" {
		return false
	}
	return s.Desired == nil || group.ShouldRevive(machine)
}

// withoutPrefixLength returns an address without its prefix length.
func withoutPrefixLength(addr string) string {
	addr, _, _ = strings.Cut(addr, "/")
	return addr
}
