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
func endCode(m driver.Status) model.ReasonCode {
	return model.ProcessReasonCode(m.ReasonCode, m.Reason)
}

// view is the state that a report is made from, in addition to the machines.
type view struct {
	desired *model.Assignments
	fetched time.Time         // when desired was fetched
	busy    map[string]step   // steps in progress, by disk
	notes   map[string]string // what machines wait for
	former  []string          // the disks of machines from before the node joined again
	marks
}

// reports returns a report of each machine on the node, and of each wanted machine that does not exist yet. If a
// machine is missing, the registry considers it removed.
func (v *view) reports(machines []driver.Status) []model.InstanceReportInput {
	all := make([]model.InstanceReportInput, 0, len(machines))
	for disk, p := range places(v.desired, machines) {
		all = append(all, v.reportPlace(p, v.busy[disk])...)
	}
	slices.SortFunc(all, func(a, b model.InstanceReportInput) int { return cmp.Compare(a.Machine, b.Machine) })
	return all
}

func (v *view) reportPlace(p *place, doing step) []model.InstanceReportInput {
	var out []model.InstanceReportInput
	coming := v.coming(p, doing)
	for _, m := range p.machines {
		if coming != nil && (m.Spec.Machine == coming.Machine || m.State == driver.Exited) {
			continue // coming replaces it
		}
		if newest := p.newest(); m.State == driver.Exited && newest.State != driver.Exited {
			continue // about to be removed, because its successor runs
		}
		out = append(out, v.report(p, m, doing))
	}
	if coming != nil {
		out = append(out, *coming)
	}
	return out
}

// coming returns the report of a wanted generation that has no machine yet; nil: it has one, or needs none.
func (v *view) coming(p *place, doing step) *model.InstanceReportInput {
	w := p.wanted
	if w == nil || w.Ended || w.Desired == model.WantTerminated {
		return nil
	}
	starting := doing.verb == launch || doing.verb == relaunch
	if newest := p.newest(); newest != nil && newest.Spec.Generation >= w.Generation && !(starting && doing.machine == newest.Spec.Machine) {
		return nil
	}
	r := &model.InstanceReportInput{
		Machine: w.Machine, Epoch: v.desired.Epoch, ID: w.ID, Name: nameOf(w.Name, string(w.ID)),
		Generation: w.Generation, Status: model.Provisioning,
		Addr: w.Addr, CPULimit: w.CPULimit, MemLimitMB: w.MemLimitMB,
		BaseImage: w.BaseImage, ImageDigest: w.ImageDigest,
	}
	switch reason := v.failed[w.Machine]; {
	case starting && doing.machine == w.Machine:
		r.Reason = v.notes[w.Machine]
	case doing.verb == stop && w.Desired == model.WantRunning && p.stopsSlowly():
		r.Reason = "waiting until its previous run has shut down"
	case reason != "":
		r.Status, r.Reason = model.Failed, reason
	case w.Desired == model.WantStopped && p.lives():
		r.Status = model.Stopping // an earlier generation has not ended yet
	case w.Desired == model.WantStopped:
		r.Status, r.Reason = model.Stopped, "stopped before it was launched"
	default:
		if former, _ := p.drained(v.marks, v.fetched); former != nil {
			r.Reason = "waiting until its previous run has drained"
		}
	}
	if r.Reason == "" && isKilled(p.newest()) {
		r.Reason = "its previous run was " + killedReason
	}
	return r
}

const killedReason = "killed, because it did not stop within its stop grace"

// isKilled reports whether a stop has killed a machine, which may be nil. The service of an idle one says that itself.
func isKilled(m *driver.Status) bool { return m != nil && m.Overdue && !m.Spec.Idle }

// nameOf returns the name that was given to an instance; empty: it has none, and its ID is used instead.
func nameOf(name, id string) string {
	if name == id {
		return ""
	}
	return name
}

// report returns the report of an existing machine.
func (v *view) report(p *place, m driver.Status, doing step) model.InstanceReportInput {
	s := &m.Spec
	r := model.InstanceReportInput{
		Machine: s.Machine, Epoch: s.Epoch, ID: model.InstanceID(s.Instance), Name: nameOf(s.Hostname, s.Instance),
		Generation: s.Generation,
		Addr:       bare(s.Addr), CPULimit: s.CPUPercent, MemLimitMB: s.MemoryMB,
		BaseImage: s.Image, ImageDigest: s.ImageDigest,
		Volumes: s.Mounts(), DiskLimitMB: s.DiskLimitMB, AddedCapabilities: s.Capabilities,
		UserNamespace: s.Runtime.HasUserNamespace(),
	}
	if m.UserData != "" {
		r.UserDataStatus, r.UserDataFailedUnit = &m.UserData, m.UserDataFailedUnit
	}
	if slices.Contains(v.former, diskOf(s.Machine)) {
		r.Epoch = "" // assigned to another node, even if the epoch is the same
	}
	mine := p.wanted != nil && p.wanted.Machine == s.Machine
	if mine {
		r.Epoch = v.desired.Epoch // even if the machine was assigned in an earlier epoch
	}
	switch {
	case m.State == driver.Running:
		r.Status, r.PID, r.CapabilityMask = model.Running, &m.PID, m.Capabilities.Mask()
		if doing.machine == s.Machine && (doing.verb == stop || doing.verb == remove) {
			r.Status = model.Stopping
		} else if m.Booting {
			r.Status, r.Reason, r.ReasonCode = model.Provisioning, "booting", model.BecauseBooting
		}
	case m.State == driver.Preparing, v.revives(p, m):
		r.Status = model.Provisioning
	default:
		r.Status, r.Reason, r.ExitCode, r.Output = model.Failed, m.Reason, m.ExitCode, m.Output
		r.ReasonCode = m.ReasonCode
		asked := mine && p.wanted.Desired != model.WantRunning
		switch {
		case v.failed[s.Machine] != "":
			r.Reason, r.ReasonCode = v.failed[s.Machine], ""
		case isKilled(&m):
			r.Status, r.Reason, r.ReasonCode = model.Stopped, killedReason, model.BecauseKilledAfterGrace
		case asked || endCode(m) == model.BecauseStopped || m.ExitCode != nil && *m.ExitCode == 0:
			r.Status = model.Stopped
		}
	}
	return r
}

// revives reports whether a machine that has ended will probably be started again. If it were reported as ended, the
// registry would decide against that.
func (v *view) revives(p *place, m driver.Status) bool {
	again := m.Cut || v.revive[m.Spec.Machine] || v.shutDown(m)
	if !again || v.failed[m.Spec.Machine] != "" {
		return false
	}
	return v.desired == nil || p.revives(m)
}

// bare returns an address without its prefix length.
func bare(addr string) string {
	addr, _, _ = strings.Cut(addr, "/")
	return addr
}

// inventory returns a report on the whole node, without the fields that identify the node.
func (a *Agent) inventory(ctx context.Context) (*model.ReportInstancesInput, error) {
	is, _ := a.identity()
	a.mu.Lock() // before listing: later changes trigger another report
	told, results := a.state.fromServer(a.state.told), a.volumes.TaskResults()
	v := view{
		desired: a.state.fromServer(a.state.desired), fetched: a.state.fetched,
		busy: maps.Clone(a.state.busy), notes: a.notesLocked(), former: is.Former,
		marks: marks{
			failed: maps.Clone(a.state.failed), remove: maps.Clone(a.state.remove), revive: maps.Clone(a.state.revive),
			past: a.state.past,
		},
	}
	a.mu.Unlock()
	machines, err := a.o.Driver.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the instances: %w", err)
	}
	r := &model.ReportInstancesInput{Instances: fit(v.reports(machines)), VolumeTasks: results}
	r.Features = a.features() // restic may have been installed, or the server upgraded, since the node registered
	a.withServices(r.Instances)
	a.withRecords(r.Instances)
	// Only the revision that the manager of services knows: if a service is missing in the report, it counts as
	// removed.
	if told != nil {
		r.Epoch, r.AppliedRevision = told.Epoch, told.DesiredRevision
	}
	if host, ok := a.o.Driver.(driver.Images); ok {
		if r.Images, err = host.Images(ctx); err != nil {
			return nil, fmt.Errorf("list the images: %w", err)
		}
		r.Images = r.Images[:min(len(r.Images), model.MaxImages)] // the registry would reject the whole report
	}
	return r, a.volumes.AddToReport(ctx, r, machines)
}

// maxOutputs is the maximum length of all console output in a report, in bytes of JSON. Released servers accept
// requests of up to 1 MiB.
const maxOutputs = 512 << 10

// fit shortens the outputs of ended machines to equal shares if they exceed maxOutputs.
func fit(reports []model.InstanceReportInput) []model.InstanceReportInput {
	total, ended := 0, 0
	for k := range reports {
		if reports[k].Output != "" {
			total, ended = total+encoded(reports[k].Output), ended+1
		}
	}
	if total <= maxOutputs {
		return reports
	}
	for k := range reports {
		r := &reports[k]
		for encoded(r.Output) > maxOutputs/ended {
			r.Output = strings.ToValidUTF8(r.Output[len(r.Output)/4+1:], "")
		}
	}
	return reports
}

// encoded returns the length of a text in JSON, in bytes.
func encoded(text string) int {
	b, err := json.Marshal(text)
	if err != nil {
		return 0 // impossible for a string
	}
	return len(b)
}
