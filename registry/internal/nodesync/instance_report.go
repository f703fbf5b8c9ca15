package nodesync

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// applyInstanceReport updates an instance from the report about its present generation.
func (r *Area) applyInstanceReport(w *Writes, n *model.Node, i *model.Instance, m *model.InstanceReportInput) {
	s := reportedStatus(i, m)
	switch {
	case m.Generation < i.Generation, i.Status == model.Terminating:
		return // the agent has not applied the desired state yet
	case i.Status == model.Unknown:
		return // an operator has yet to decide about the instance
	case state.IsDetached(i):
		return
	case m.Generation > i.Generation:
		r.ignore(n, m, "its generation is newer than the server's")
		return
	case s == "":
		r.ignore(n, m, "its status is "+string(i.Status)+" here")
		return
	}
	next := i.Clone()
	next.Status = s
	now := state.Stamp(r.Opts.Now())
	switch s {
	case model.Running:
		next.StatusReason, next.PID, next.Reserved, next.DrainUntil = "", m.PID, true, nil
		next.CapabilityMask = m.CapabilityMask
		if n.Labels[model.SimulatedLabel] == "true" {
			next.StatusReason, next.PID = "simulated: it runs no program", nil
		}
		if i.Rescue {
			next.StatusReason = "in rescue mode until its next restart"
		}
		if i.StartedAt == nil || i.Status != model.Running {
			next.StartedAt = &now
		}
	case model.Stopped, model.Failed:
		next.StatusReason, next.PID, next.DrainUntil = m.Reason, nil, nil
		wasStopped := i.Status == model.Stopping || i.Status == model.Stopped
		if wasStopped && m.ReasonCode == model.BecauseStopped {
			next.StatusReason = i.StatusReason // who stopped it, and why, is more useful
		}
		if state.IsStranded(i) {
			next.StatusReason = i.StatusReason
		}
		next.SetReasonCode(m.ReasonCode)
		next.ExitCode = m.ExitCode
		next.Output = model.Storable(core.HideOutput(r.View(), m.Output, i), model.MaxOutputBytes)
		if i.Status != s {
			next.EndedAt = &now
			fleet.PlanRestart(next, now)
		}
		isSuspended := i.Resumes() && i.Reserved
		next.Reserved = next.RestartAt != nil || isSuspended
	case model.Provisioning:
		next.Reserved, next.StatusReason = true, m.Reason
		next.SetReasonCode(m.ReasonCode)
	case model.Stopping:
		next.Reserved = true
	}
	fleet.NoteRun(next)
	noteUserData(next, m)
	if !sameInstance(i, next) {
		w.Instance(next, describeInstanceChange(next))
		volumes.NoteRun(w, i, next)
	}
}

// noteUserData records the first result of the user data. If a boot has ended without one, none will come. instance
// must be a copy.
func noteUserData(instance *model.Instance, report *model.InstanceReportInput) {
	if core.ValueOrZero(instance.UserDataStatus) != model.UserDataPending {
		return
	}
	status := core.ValueOrZero(report.UserDataStatus)
	switch {
	case status == model.UserDataSucceeded:
		instance.UserDataStatus = &status
	case status == model.UserDataFailed:
		instance.UserDataStatus, instance.UserDataFailedUnit = &status, report.UserDataFailedUnit
	case status == "" && report.Status == model.Running && !instance.Rescue:
		instance.UserDataStatus = nil
	}
}

// reportedStatus returns the status of an instance according to a report. It returns "" when the report is about
// another generation, or when the transition is impossible.
func reportedStatus(i *model.Instance, m *model.InstanceReportInput) model.InstanceStatus {
	if m.Generation != i.Generation || i.Status == model.Terminating || i.Status == model.Unknown {
		return ""
	}
	isBooting := m.Status == model.Provisioning && m.ReasonCode == model.BecauseBooting
	if i.Status == model.Running && isBooting {
		return model.Provisioning // its node has rebooted, and no service runs until the boot completes
	}
	reported := m.Status
	if m.ReasonCode == model.BecauseRebooted && i.AppPath == "" && i.Status != model.Failed {
		reported = model.Stopped // agents say FAILED, because older servers leave the instance down
	}
	if s := statusOf(i, reported); s != "" && i.Status.MayBecome(s) {
		return s
	}
	return ""
}

// statusOf returns the status that follows from a reported one, or "" when the report is impossible. An instance that
// is STOPPING stays so until it has ended, and is then STOPPED, no matter how it ended.
func statusOf(i *model.Instance, reported model.InstanceStatus) model.InstanceStatus {
	ended := reported == model.Stopped || reported == model.Failed
	isActive := reported == model.Running || reported == model.Provisioning || reported == model.Stopping
	switch {
	case i.Status == model.Stopping && ended:
		return model.Stopped
	case i.Status == model.Stopping && isActive:
		return model.Stopping
	case i.Status == model.Stopped && ended:
		return model.Stopped
	case (i.Status == model.Stopped || i.Status == model.Failed) && !ended:
		return "" // its capacity was released: only a start brings it back
	case i.Status == model.Running && reported == model.Provisioning:
		return model.Running // it starts again after a reboot of the host
	case ended || isActive:
		return reported
	}
	return ""
}

func describeInstanceChange(i *model.Instance) string {
	if i.StatusReason != "" {
		return i.StatusReason
	}
	if i.Status == model.Running {
		return "its process runs"
	}
	return "reported by its node"
}

// sameInstance reports whether two states of an instance agree in what a node reports.
func sameInstance(a, b *model.Instance) bool {
	return a.Status == b.Status && a.StatusReason == b.StatusReason && a.Reserved == b.Reserved &&
		a.CapabilityMask == b.CapabilityMask && core.EqualPointees(a.UserDataStatus, b.UserDataStatus) &&
		core.EqualPointees(a.PID, b.PID) && core.EqualPointees(a.ExitCode, b.ExitCode) && a.Output == b.Output
}
