package nodesync

import (
	"cmp"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// observe updates an instance's services from a report about a running machine. In all other cases their status follows
// from that of the instance. An instance that restarts may have two machines while the previous one drains. hasApplied says
// whether the agent knew the assignments of a revision.
func (f *finder) observe(i *model.Instance, m *model.InstanceReportInput, applied func(revision int64) bool) {
	runs := m.Status == model.Running && reportedStatus(i, m) == model.Running &&
		i.Desired == model.WantRunning
	for k := range m.Services {
		s := f.present[m.Services[k].ID]
		if s == nil || s.InstanceID != i.ID || s.Status == model.ServiceUnknown {
			continue
		}
		if s.Status == model.ServiceRemoving {
			recordKill(f.w, s, &m.Services[k])
			continue
		}
		s = f.caughtUp(s, m, &m.Services[k])
		if runs && !i.Rescue {
			f.r.applyServiceReport(f.w, i, s, &m.Services[k], applied(s.DesiredRevision))
		}
	}
}

// recordKill stores that a service which is being removed did not stop in time, if the reported reason says so.
func recordKill(w *Writes, s *model.Service, m *model.ServiceReportInput) {
	if m.ReasonCode == model.BecauseKilledAfterGrace && s.ReasonCode() != m.ReasonCode {
		next := s.Clone()
		next.StatusReason = m.Reason
		next.SetReasonCode(m.ReasonCode)
		w.Service(next, next.StatusReason)
	}
}

// servicesIn returns the ids of all services in a report.
func servicesIn(in *model.ReportInstancesInput) map[model.ServiceID]bool {
	there := map[model.ServiceID]bool{}
	for _, m := range in.Instances {
		for _, s := range m.Services {
			there[s.ID] = true
		}
	}
	return there
}

// completeRemovals completes the removal of services that are gone from the node. It reports whether that begins the
// termination of the instance.
func (r *Area) completeRemovals(v View, w *Writes, i *model.Instance, gone func(*model.Service) bool) (ends bool) {
	for _, s := range v.ServicesOf(i.ID) {
		if s.Status != model.ServiceRemoving || !gone(s) {
			continue
		}
		next := s.Clone()
		reason := "its node confirmed that it is gone"
		if s.ReasonCode() == model.BecauseKilledAfterGrace {
			reason = s.StatusReason
		}
		r.fleet.MarkRemoved(next, reason)
		w.Service(next, next.StatusReason)
		if s.OwnsInstance && i.Status != model.Terminating {
			r.fleet.BeginTermination(v, w, i, "its service "+string(s.ID)+" was removed")
			ends = true
		}
	}
	return ends
}

// applyServiceReport updates a service from the report about its present generation. isFresh: the agent made the report
// after it had received the service's latest assignment.
func (r *Area) applyServiceReport(
	w *Writes, i *model.Instance, s *model.Service, m *model.ServiceReportInput, isFresh bool,
) {
	if m.Generation != s.Generation || !isAgentStatus(m.Status) {
		return // the agent has not applied the desired state yet, or has not noticed that the instance runs
	}
	checks := slices.Clone(m.Checks)
	for k := range checks {
		checks[k].Output = core.HideServiceOutput(r.View(), checks[k].Output, i, s)
	}
	r.fleet.CheckOutputs.Store(s.ID, checks)
	next := s.Clone()
	now := state.Stamp(r.Opts.Now())
	next.Status = reportedServiceStatus(s, m.Status)
	next.Restarts, next.PID, next.ExitCode = m.Restarts, m.PID, m.ExitCode
	if next.SHA256 == "" { // the first deployment fixes the checksum
		next.SHA256 = m.SHA256
	}
	next.CheckResults = fleet.DatedResults(s.CheckResults, m.Checks, now)
	next.Health, next.HealthReason = m.Health, m.HealthReason
	next.SetReason(reportedReason(r.View(), i, s, m))
	next.Health = state.HealthOf(next)
	if next.Status == model.ServiceRunning || hasExited(next.Status) {
		next.DrainUntil = nil
	}
	isNewProcess := s.Status != model.ServiceRunning || !core.EqualPointees(s.PID, m.PID)
	switch {
	case next.Status == model.ServiceRunning && isNewProcess:
		next.StartedAt, next.EndedAt = &now, nil
	case hasExited(next.Status) && s.Status != next.Status:
		next.EndedAt = &now
	}
	next.Replica = observedReplica(s, next, m, now)
	if isFresh && next.Replica != nil {
		next.Replica.Unconfirmed = false
	}
	if apps.IsFinishedTask(r.View(), next) {
		next.Health, next.HealthReason = model.HealthUnknown, ""
	}
	if state.AwaitsCheck(next) && fleet.SaysUnknown(s, next, m.Checks) {
		state.MarkCheckUnknown(next)
	}
	if sameService(s, next) {
		return
	}
	w.Service(next, describeServiceChange(s, next))
}

// reportedServiceStatus returns the status that follows from a reported one. A service that should stop is STOPPING
// until its process has exited, and is then STOPPED, no matter how it exited.
func reportedServiceStatus(s *model.Service, reported model.ServiceStatus) model.ServiceStatus {
	switch {
	case s.Desired != model.WantStopped:
		return reported
	case hasExited(reported):
		return model.ServiceStopped
	}
	return model.ServiceStopping
}

func hasExited(status model.ServiceStatus) bool {
	return status == model.ServiceStopped || status == model.ServiceFailed
}

// reportedReason returns the status reason of a service after a report, without the values of variables and secrets.
func reportedReason(v View, i *model.Instance, s *model.Service, m *model.ServiceReportInput) model.Reason {
	if m.Reason == "" && m.Status == model.ServiceRestarting && s.Status == m.Status {
		reason := s.Reason() // the agent no longer reports the crash while it starts the next process
		reason.Text = s.StatusReason
		return reason
	}
	own, output := redact.SplitAtQuote(m.Reason, m.ReasonOutput)
	own = core.HideServiceOutput(v, own, i, s) // that of an older agent includes the output
	output = core.HideServiceOutput(v, output, i, s)
	return model.Reason{Code: m.ReasonCode, Text: withMemoryAdvice(v, i, m.ReasonCode, own+output), Output: output}
}

// describeServiceChange returns a short description of the change that a report caused.
func describeServiceChange(s, next *model.Service) string {
	switch {
	case next.StatusReason != "":
		return next.StatusReason
	case next.Health != s.Health && next.HealthReason != "":
		return next.HealthReason
	case state.HasUnknownCheck(next) && !state.HasUnknownCheck(s):
		return next.HealthReason
	case next.Status != s.Status && next.Status == model.ServiceRunning && next.Announced:
		return describeRegistered(next)
	case next.Status != s.Status && next.Status == model.ServiceRunning:
		return "its process runs"
	case next.Status != s.Status && next.Status == model.ServiceStopped:
		return "it has ended"
	case next.Status != s.Status:
		return "reported by its node"
	case next.Health != s.Health && next.Health == model.HealthOK && len(next.CheckResults) > 0:
		return "all of its checks are OK"
	}
	if change := fleet.DescribeTurnedCheck(s, next); change != "" {
		return change
	}
	switch {
	case next.Restarts > s.Restarts:
		return "it was started again"
	case !core.EqualPointees(s.PID, next.PID):
		return "its process was replaced"
	}
	return "reported by its node"
}

// describeRegistered describes the first report of a registered service, whose process muster does not see.
func describeRegistered(s *model.Service) string {
	switch {
	case len(s.Checks) == 0:
		return "it has no checks, and its instance runs"
	case s.Health == model.HealthOK:
		return "all of its checks are OK"
	}
	return "it waits for the first result of its checks"
}

// isAgentStatus reports whether an agent can report that status while the instance runs. Only the server sets the
// others.
func isAgentStatus(s model.ServiceStatus) bool {
	switch s {
	case model.ServiceDeploying, model.ServiceRunning, model.ServiceRestarting,
		model.ServiceStopping, model.ServiceStopped, model.ServiceFailed:
		return true
	}
	return false
}

func sameService(a, b *model.Service) bool {
	return a.SHA256 == b.SHA256 && a.Status == b.Status && a.StatusReason == b.StatusReason &&
		fleet.HasSameHealth(a, b) && core.EqualPointees(a.Replica, b.Replica) &&
		a.Restarts == b.Restarts && core.EqualPointees(a.PID, b.PID) && core.EqualPointees(a.ExitCode, b.ExitCode)
}

// observedReplica returns the replica state of a service, or nil, after a report. next has the report applied.
func observedReplica(s, next *model.Service, m *model.ServiceReportInput, now time.Time) *model.Replica {
	if s.Replica == nil {
		return nil
	}
	replica := *s.Replica
	replica.Forwarded = replica.Forwarded || m.Forwarded
	replica.SettlesAfter = state.NextSettleTime(s, next, now)
	isOK := func(c model.CheckResult) bool { return c.Status == model.CheckOK }
	if slices.ContainsFunc(s.CheckResults, isOK) && !slices.ContainsFunc(next.CheckResults, isOK) {
		replica.Passed = true
	}
	isUnhealthy := next.Health == model.HealthBad || next.Health == model.HealthWarning
	turnedUnhealthy := s.Health == model.HealthOK && isUnhealthy
	if turnedUnhealthy && !replica.Serving && replica.Number > 0 && replica.Flapped == "" {
		replica.Flapped = cmp.Or(next.HealthReason, next.StatusReason, "it was "+string(next.Health))
	}
	return &replica
}
