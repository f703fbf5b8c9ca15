package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// endCode returns why a machine has ended, also if an older supervisor has recorded that.
func endCode(machine driver.Status) model.ReasonCode {
	return model.ProcessReasonCode(machine.ReasonCode, machine.Reason)
}

// reportSource is the state that a report is made from, in addition to the machines.
type reportSource struct {
	desired *model.Assignments
	fetched time.Time         // when desired was fetched
	busy    map[string]step   // steps in progress, by disk
	notes   map[string]string // what machines wait for
	former  []string          // the disks of machines from before the node joined again
	marks
}

// reports returns a report of each machine on the node, and of each wanted machine that does not exist yet. If a
// machine is missing, the registry considers it removed.
func (s *reportSource) reports(machines []driver.Status) []model.InstanceReportInput {
	all := make([]model.InstanceReportInput, 0, len(machines))
	for disk, group := range groupByDisk(s.desired, machines) {
		all = append(all, s.reportDisk(group, s.busy[disk])...)
	}
	slices.SortFunc(all, func(left, right model.InstanceReportInput) int {
		return cmp.Compare(left.Machine, right.Machine)
	})
	return all
}

func (s *reportSource) reportDisk(group *diskGroup, current step) []model.InstanceReportInput {
	var reports []model.InstanceReportInput
	pending := s.reportPending(group, current)
	for _, machine := range group.machines {
		if pending != nil && (machine.Spec.Machine == pending.Machine || machine.State == driver.Exited) {
			continue // the pending generation replaces it
		}
		if newest := group.newest(); machine.State == driver.Exited && newest.State != driver.Exited {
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
func (s *reportSource) reportPending(group *diskGroup, current step) *model.InstanceReportInput {
	assignment := group.wanted
	if assignment == nil || assignment.Ended {
		return nil
	}
	starting := current.startsMachine()
	if assignment.Desired == model.WantTerminated && !starting {
		return nil
	}
	newest := group.newest()
	hasMachine := newest != nil && newest.Spec.Generation >= assignment.Generation
	isStillStarting := hasMachine && starting && current.machine == newest.Spec.Machine
	if hasMachine && !isStillStarting {
		return nil
	}
	report := &model.InstanceReportInput{
		Machine:     assignment.Machine,
		Epoch:       s.desired.Epoch,
		ID:          assignment.ID,
		Name:        nameOf(assignment.Name, string(assignment.ID)),
		Generation:  assignment.Generation,
		Status:      model.Provisioning,
		Addr:        assignment.Addr,
		CPULimit:    assignment.CPULimit,
		MemLimitMB:  assignment.MemLimitMB,
		BaseImage:   assignment.BaseImage,
		ImageDigest: assignment.ImageDigest,
	}
	if assignment.Desired == model.WantRunning {
		report.Volumes = assignment.Volumes // a restored server may lack them
	}
	switch reason := s.failed[assignment.Machine]; {
	case starting && current.machine == assignment.Machine:
		report.Reason = s.notes[assignment.Machine]
	case current.verb == stop && assignment.Desired == model.WantRunning && group.stopsSlowly():
		report.Reason = "waiting until its previous run has shut down"
	case reason != "":
		report.Status, report.Reason = model.Failed, reason
	case assignment.Desired == model.WantStopped && (starting || group.hasLiveMachine()):
		report.Status = model.Stopping // an earlier generation has not ended yet
	case assignment.Desired == model.WantStopped:
		report.Status, report.Reason = model.Stopped, "stopped before it was launched"
	default:
		if draining, _ := group.drainingMachine(s.marks, s.fetched); draining != nil {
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
func (s *reportSource) reportMachine(group *diskGroup, machine driver.Status, current step) model.InstanceReportInput {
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
	}
	if machine.UserData != "" {
		report.UserDataStatus, report.UserDataFailedUnit = &machine.UserData, machine.UserDataFailedUnit
	}
	if slices.Contains(s.former, diskOf(spec.Machine)) {
		report.Epoch = "" // assigned to another node, even if the epoch is the same
	}
	isAssigned := group.wanted != nil && group.wanted.Machine == spec.Machine
	if isAssigned {
		report.Epoch = s.desired.Epoch // even if the machine was assigned in an earlier epoch
	}
	switch {
	case machine.State == driver.Running:
		report.Status = model.Running
		report.PID = &machine.PID
		report.CapabilityMask = machine.Capabilities.Mask()
		if current.machine == spec.Machine && (current.verb == stop || current.verb == remove) {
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
		isStopRequested := isAssigned && group.wanted.Desired != model.WantRunning
		switch {
		case s.failed[spec.Machine] != "":
			report.Reason, report.ReasonCode = s.failed[spec.Machine], ""
		case isKilled(&machine):
			report.Status = model.Stopped
			report.Reason, report.ReasonCode = killedReason, model.BecauseKilledAfterGrace
		case isStopRequested || endCode(machine) == model.BecauseStopped || hasSucceeded:
			report.Status = model.Stopped
		}
	}
	return report
}

// willRevive reports whether a machine that has ended will probably be started again. If it were reported as ended, the
// registry would decide against that.
func (s *reportSource) willRevive(group *diskGroup, machine driver.Status) bool {
	again := machine.Cut || s.revive[machine.Spec.Machine] || s.endedByShutdown(machine)
	if !again || s.failed[machine.Spec.Machine] != "" {
		return false
	}
	return s.desired == nil || group.shouldRevive(machine)
}

// withoutPrefixLength returns an address without its prefix length.
func withoutPrefixLength(addr string) string {
	addr, _, _ = strings.Cut(addr, "/")
	return addr
}

// buildReport returns a report on the whole node, without the fields that identify the node.
func (a *Agent) buildReport(ctx context.Context) (*model.ReportInstancesInput, error) {
	self, _ := a.identity()
	a.mu.Lock() // before listing: later changes trigger another report
	applied := a.state.fromServer(a.state.applied)
	results := a.volumes.TaskResults()
	source := reportSource{
		desired: a.state.fromServer(a.state.desired),
		fetched: a.state.fetched,
		busy:    maps.Clone(a.state.busy),
		notes:   a.notesLocked(),
		former:  self.Former,
		marks: marks{
			failed: maps.Clone(a.state.failed),
			remove: maps.Clone(a.state.remove),
			revive: maps.Clone(a.state.revive),
			past:   a.state.past,
		},
	}
	a.mu.Unlock()
	machines, err := a.options.Driver.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the instances: %w", err)
	}
	report := &model.ReportInstancesInput{Instances: truncateOutputs(source.reports(machines)), VolumeTasks: results}
	// restic may have been installed, or the server upgraded, since the node registered.
	report.Features = a.features()
	a.addServiceReports(report.Instances)
	a.addServiceRecords(report.Instances, "")
	// Only the revision that the manager of services knows: if a service is missing in the report, it counts as
	// removed.
	if applied != nil {
		report.Epoch, report.AppliedRevision = applied.Epoch, applied.DesiredRevision
	}
	if host, ok := a.options.Driver.(driver.Images); ok {
		if report.Images, err = host.Images(ctx); err != nil {
			return nil, fmt.Errorf("list the images: %w", err)
		}
		// With more, the registry would reject the whole report.
		report.Images = report.Images[:min(len(report.Images), model.MaxImages)]
	}
	return report, a.volumes.AddToReport(ctx, report, machines)
}

// maxOutputs is the maximum length of all console output in a report, in bytes of JSON. Released servers accept
// requests of up to 1 MiB.
const maxOutputs = 512 << 10

// truncateOutputs shortens the outputs of ended machines to equal shares if they exceed maxOutputs.
func truncateOutputs(reports []model.InstanceReportInput) []model.InstanceReportInput {
	total, ended := 0, 0
	for k := range reports {
		if reports[k].Output != "" {
			total += jsonLength(reports[k].Output)
			ended++
		}
	}
	if total <= maxOutputs {
		return reports
	}
	for k := range reports {
		report := &reports[k]
		for jsonLength(report.Output) > maxOutputs/ended {
			report.Output = strings.ToValidUTF8(report.Output[len(report.Output)/4+1:], "")
		}
	}
	return reports
}

// jsonLength returns the length of a text in JSON, in bytes.
func jsonLength(text string) int {
	if text == "" {
		return len(`""`)
	}
	encoded, err := json.Marshal(text)
	if err != nil {
		return 0 // impossible for a string
	}
	return len(encoded)
}
