package state

import (
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// Each kind has one function here that judges its record alone, so that a change reads the same when it is replayed.
// Package explain begins with these, and adds other objects, time and symptoms.

// The states that are not also a status.
const (
	Degraded = "DEGRADED"
	Starting = "STARTING"
	Down     = "DOWN"
	Checking = "CHECKING"
)

func verdict[S ~string](state S, severity model.Severity) model.Verdict {
	return model.Verdict{State: string(state), Severity: severity}
}

// NodeVerdict judges the record of a node.
func NodeVerdict(n *model.Node) model.Verdict {
	isDrained := n.Drain != nil && n.Drain.Done != nil
	isOwnProblem := func(c model.NodeCondition) bool { return !c.Notice && IsOfNode(c) }
	isSilent := n.Status == model.Unhealthy || IsLostNode(n)
	switch {
	case isSilent && !isDrained:
		return model.Verdict{State: string(n.Status), Severity: model.SeverityCritical, Stale: true}
	case isSilent:
		return model.Verdict{State: string(n.Status), Severity: model.SeverityWarning, Stale: true}
	case !n.Live():
		return verdict(n.Status, model.SeverityIdle)
	case slices.ContainsFunc(n.Conditions, isOwnProblem):
		return verdict(Degraded, SeverityOfConditions(n.Conditions...))
	case isDrained:
		return verdict("DRAINED", model.SeverityIdle)
	case n.Drain != nil:
		return verdict("DRAINING", model.SeverityBusy)
	case !n.Schedulable:
		return verdict("CORDONED", model.SeverityIdle)
	case n.HasCondition(model.Simulated, ""):
		return verdict(model.Simulated, model.SeverityIdle)
	}
	return verdict(n.Status, model.SeverityOK)
}

// SeverityOfConditions is critical if the instances of a node can no longer write to its disk.
func SeverityOfConditions(conditions ...model.NodeCondition) model.Severity {
	stopsWrites := func(c model.NodeCondition) bool {
		isExhausted := c.ReasonCode == model.BecauseSpaceExhausted || c.ReasonCode == model.BecauseInodesExhausted
		return isExhausted || c.Code == model.DiskReadOnly
	}
	if slices.ContainsFunc(conditions, stopsWrites) {
		return model.SeverityCritical
	}
	return model.SeverityWarning
}

// IsOfNode reports whether a condition concerns the node, and not one instance or service on it.
func IsOfNode(c model.NodeCondition) bool {
	return !naming.IsInstanceID(c.Object) && !naming.IsServiceID(c.Object)
}

// InstanceRecordVerdict judges the record of an instance.
func InstanceRecordVerdict(i *model.Instance) model.Verdict {
	v := verdict(i.Status, InstanceSeverity(i))
	switch {
	case i.Status == model.Provisioning:
		v.State = Starting
	case i.Status == model.Running && i.Rescue:
		v.State = "RESCUE"
	}
	return v
}

// ServiceRecordVerdict judges the record of a service.
func ServiceRecordVerdict(s *model.Service) model.Verdict {
	if s.LeftOutage {
		return verdict(s.Status, model.SeverityCritical)
	}
	if IsInMaintenance(s) {
		return verdict("MAINTENANCE", model.SeverityIdle)
	}
	switch s.Status {
	case model.ServiceRunning:
		return healthVerdict(s)
	case model.ServiceRemoved:
		return verdict(s.Status, model.SeverityIdle)
	case model.ServiceStopping, model.ServiceRemoving:
		return verdict(s.Status, model.SeverityBusy)
	case model.ServiceFailed, model.ServiceLost, model.ServiceRestarting:
		return verdict(s.Status, model.SeverityCritical)
	}
	switch {
	case IsPaused(s) && s.ReasonCode() == model.BecauseInstanceIdle:
		return verdict(s.Status, model.SeverityIdle)
	case s.Health == model.HealthBad && !IsPaused(s):
		return verdict(s.Status, model.SeverityCritical)
	case s.Status == model.ServiceUnknown:
		return verdict(s.Status, model.SeverityWarning)
	case s.Status == model.ServiceStopped:
		return verdict(s.Status, model.SeverityIdle)
	}
	return verdict(Starting, model.SeverityBusy)
}

// healthVerdict judges a service that is RUNNING.
func healthVerdict(s *model.Service) model.Verdict {
	fails := func(c model.CheckResult) bool {
		return c.Status == model.CheckCritical || c.Status == model.CheckWarning
	}
	switch {
	case s.Health == model.HealthBad, FailsFrontPage(s), HasUnknownCheck(s):
		return verdict(model.HealthBad, model.SeverityCritical)
	case s.Health == model.HealthUnknown:
		return verdict(Starting, model.SeverityBusy)
	case s.Health != model.HealthOK, slices.ContainsFunc(s.CheckResults, fails):
		return verdict(Degraded, model.SeverityWarning)
	}
	return verdict(s.Health, model.SeverityOK)
}

// FailsFrontPage is false for a replica that gets no visitors yet, because it may still be starting.
func FailsFrontPage(s *model.Service) bool {
	return s.Replica != nil && s.Replica.Serving && s.Replica.Front.Failure != ""
}

// AppRecordVerdict judges the record of an app.
func AppRecordVerdict(a *model.App) model.Verdict {
	switch a.Status {
	case model.AppStopped:
		return verdict(a.Status, model.SeverityIdle)
	case model.AppStopping, model.AppRemoving:
		return verdict(a.Status, model.SeverityBusy)
	case model.AppFailed:
		return verdict(a.Status, model.SeverityCritical)
	}
	switch {
	case a.Status == model.AppDegraded && a.ReadyReplicas == 0:
		return verdict(Down, model.SeverityCritical)
	case a.Status == model.AppDegraded, a.Status == model.AppPaused:
		return verdict(a.Status, model.SeverityWarning)
	case a.WaitingReplicas > 0:
		return verdict("WAITING", model.SeverityWarning)
	case a.Status == model.AppDeploying:
		return verdict(a.Status, model.SeverityBusy)
	case a.Status == model.AppCompleted:
		return verdict(a.Status, model.SeverityIdle)
	case a.Replicas == 0:
		return verdict("IDLE", model.SeverityIdle)
	}
	return verdict(a.Status, model.SeverityOK)
}

// ProjectRecordVerdict judges the record of a project. One whose apps were deployed one by one has no status, and is
// IDLE.
func ProjectRecordVerdict(p *model.Project) model.Verdict {
	applied := p.Applied
	if applied == nil {
		return verdict("EMPTY", model.SeverityIdle)
	}
	switch applied.Status {
	case model.ProjectFailed:
		return verdict(applied.Status, model.SeverityCritical)
	case model.ProjectDeploying, model.ProjectRemoving:
		return verdict(applied.Status, model.SeverityBusy)
	case model.ProjectDegraded:
		if applied.Verdict.Is(model.VersionBroken) {
			return verdict(applied.Status, model.SeverityCritical)
		}
		return verdict(applied.Status, model.SeverityWarning)
	case model.ProjectRunning:
		if WaitsOnPage(applied) {
			return verdict(Checking, model.SeverityBusy)
		}
		return verdict(applied.Status, model.SeverityOK)
	}
	return verdict(applied.Status, model.SeverityIdle)
}

// WaitsOnPage reports whether the verdict on a project's latest version waits for a page that does not work yet.
// It is false for a version that has failed, because that is no longer starting.
func WaitsOnPage(applied *model.AppliedProject) bool {
	if applied == nil || applied.Status == model.ProjectFailed {
		return false
	}
	return applied.Verdict.Is(model.VersionPending) && applied.Verdict.Reason != ""
}

// HostSeverity judges the status or the state of a domain.
func HostSeverity(word string) model.Severity {
	switch word {
	case string(model.HostReady):
		return model.SeverityOK
	case string(model.HostPending):
		return model.SeverityBusy
	case Degraded:
		return model.SeverityWarning
	}
	return model.SeverityCritical
}
