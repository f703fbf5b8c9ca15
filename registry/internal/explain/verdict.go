package explain

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const (
	// stuckAfter is the time without a change after which a start or a stop counts as stuck.
	stuckAfter = 5 * time.Minute
	// settleFor is the time for which a service that has crashed repeatedly must run before it counts as healthy.
	settleFor = 30 * time.Second
	// ServedFor is the time for which a successful request shows that an app on a silent node serves.
	ServedFor = 5 * time.Minute
)

// The states that are not also a status.
const (
	unreachable = "UNREACHABLE"
	stuck       = "STUCK"
	degraded    = "DEGRADED"
	starting    = "STARTING"
	unstable    = "UNSTABLE"
	rolledBack  = "ROLLED_BACK"
)

func is[S ~string](state S, severity model.Severity) model.Verdict {
	return model.Verdict{State: string(state), Severity: severity}
}

// NodeVerdict judges a node.
func (e Explainer) NodeVerdict(n *model.Node) model.Verdict {
	own := func(c model.NodeCondition) bool { return !c.Notice && isOfNode(c) }
	switch {
	case nodeSeverity(n).IsProblem():
		return model.Verdict{State: string(n.Status), Severity: nodeSeverity(n), Stale: true}
	case !n.Live():
		return is(n.Status, model.SeverityIdle)
	case slices.ContainsFunc(n.Conditions, own):
		return is(degraded, severityOfConditions(n.Conditions...))
	case n.Drain != nil && n.Drain.Done == nil:
		return is("DRAINING", model.SeverityBusy)
	case n.Drain != nil:
		return is("DRAINED", model.SeverityIdle)
	case !n.Schedulable:
		return is("CORDONED", model.SeverityIdle)
	case n.HasCondition(model.Simulated, ""):
		return is(model.Simulated, model.SeverityIdle)
	}
	return is(n.Status, model.SeverityOK)
}

// isOfNode reports whether a condition concerns the node, and not one instance or service on it.
func isOfNode(c model.NodeCondition) bool {
	return !naming.IsInstanceID(c.Object) && !naming.IsServiceID(c.Object)
}

// troubles reports whether a node has a condition of this object that is more than a notice.
func troubles(n *model.Node, id string) bool {
	return n != nil &&
		slices.ContainsFunc(n.Conditions, func(c model.NodeCondition) bool { return c.Object == id && !c.Notice })
}

func isSilent(n *model.Node) bool { return n != nil && n.Status == model.Unhealthy }

// isStuck reports whether an object has not changed for long. A drain is no such time.
func (e Explainer) isStuck(id string, revision int64, drainUntil *time.Time) bool {
	if drainUntil != nil && e.Now.Sub(*drainUntil) < stuckAfter {
		return false
	}
	at := e.Facts.ChangedAt(id, revision)
	return !at.IsZero() && e.Now.Sub(at) >= stuckAfter
}

// InstanceVerdict judges an instance with its services and domains.
func (e Explainer) InstanceVerdict(i *model.Instance) model.Verdict {
	n := e.View.NodeByUID(i.NodeUID)
	v := e.machineVerdict(i, n)
	if v.Severity != model.SeverityOK {
		return v
	}
	for _, s := range e.View.ServicesOf(i.ID) {
		v = withService(v, e.serviceVerdict(s, i, n))
	}
	return withOutages(v, e.domainSymptoms(i))
}

// withService returns the verdict of a running instance with one more of its services taken into account.
func withService(v, service model.Verdict) model.Verdict {
	switch {
	case service.Severity.IsProblem():
		return is(degraded, model.SeverityWarning)
	case service.State == starting && v.Severity == model.SeverityOK:
		return service
	}
	return v
}

// machineVerdict judges an instance without its services.
func (e Explainer) machineVerdict(i *model.Instance, n *model.Node) (v model.Verdict) {
	defer func() { v.Stale = isSilent(n) || i.Status == model.Lost }()
	switch i.Status {
	case model.Failed, model.Lost, model.Pending, model.Unknown, model.Stopped, model.Terminated:
		return is(i.Status, state.InstanceSeverity(i))
	case model.Stopping, model.Terminating:
		if isSilent(n) || e.isStuck(string(i.ID), i.Revision, i.DrainUntil) {
			return is(stuck, model.SeverityWarning)
		}
		return is(i.Status, model.SeverityBusy)
	}
	switch {
	case i.Status == model.Running && i.Rescue:
		return is("RESCUE", state.InstanceSeverity(i))
	case isSilent(n):
		return is(unreachable, model.SeverityCritical)
	case i.IsBooting() && troubles(n, string(i.ID)):
		return is(degraded, model.SeverityWarning)
	case i.Status == model.Provisioning && e.isStuck(string(i.ID), i.Revision, nil):
		return is(stuck, model.SeverityWarning)
	case i.Status == model.Provisioning:
		return is(starting, model.SeverityBusy)
	case troubles(n, string(i.ID)):
		return is(degraded, model.SeverityWarning)
	}
	return is(i.Status, model.SeverityOK)
}

// ServiceVerdict judges a service with its instance and node.
func (e Explainer) ServiceVerdict(s *model.Service) model.Verdict {
	i := e.View.AnyInstance(s.InstanceID)
	if i == nil {
		return is(s.Status, model.SeverityIdle)
	}
	return e.serviceVerdict(s, i, e.View.NodeByUID(i.NodeUID))
}

func (e Explainer) serviceVerdict(s *model.Service, i *model.Instance, n *model.Node) (v model.Verdict) {
	defer func() { v.Stale = isSilent(n) || i.Status == model.Lost }()
	switch {
	case s.Gone(), s.Status == model.ServiceStopped, s.Status == model.ServiceUnknown:
		return is(s.Status, serviceSeverity(s))
	case s.Status == model.ServiceStopping, s.Status == model.ServiceRemoving:
		if isSilent(n) || e.isStuck(string(s.ID), s.Revision, s.DrainUntil) {
			return is(stuck, model.SeverityWarning)
		}
		return is(s.Status, model.SeverityBusy)
	case s.Status == model.ServiceFailed, s.Status == model.ServiceLost:
		return is(s.Status, model.SeverityCritical)
	case hasLostItsInstance(s, i):
		return is(i.Status, serviceSeverity(s))
	case i.Status != model.Running || i.Rescue || isSilent(n):
		return e.machineVerdict(i, n)
	case s.Status == model.ServiceRestarting:
		return is(s.Status, model.SeverityCritical)
	case s.Status != model.ServiceRunning && e.isStuck(string(s.ID), s.Revision, nil):
		return is(stuck, model.SeverityWarning)
	case s.Status != model.ServiceRunning:
		return is(starting, model.SeverityBusy)
	}
	return e.runningVerdict(s, n)
}

// hasLostItsInstance reports whether a service is down although its instance has not failed: that has exited with 0, or
// its boot hangs.
func hasLostItsInstance(s *model.Service, i *model.Instance) bool {
	hasExited := i.Status == model.Stopped && i.Desired == model.WantRunning
	return (hasExited || i.IsBooting()) && serviceSeverity(s).IsProblem()
}

// runningVerdict judges a service whose process runs on a node that is heard.
func (e Explainer) runningVerdict(s *model.Service, n *model.Node) model.Verdict {
	fails := func(c model.CheckResult) bool {
		return c.Status == model.CheckCritical || c.Status == model.CheckWarning
	}
	switch {
	case s.Health == model.HealthBad:
		return is(s.Health, model.SeverityCritical)
	case failsFrontPage(s):
		return is(model.HealthBad, model.SeverityCritical)
	case e.keepsCrashing(s):
		return is(unstable, model.SeverityCritical)
	case s.Restarts > 1 && e.Now.Sub(e.Facts.ChangedAt(string(s.ID), s.Revision)) < settleFor:
		return is(unstable, model.SeverityWarning)
	case s.Health == model.HealthUnknown:
		return is(starting, model.SeverityBusy)
	case s.Health != model.HealthOK, slices.ContainsFunc(s.CheckResults, fails), troubles(n, string(s.ID)):
		return is(degraded, model.SeverityWarning)
	case hasFullMount(s, n):
		return is(degraded, model.SeverityWarning)
	case len(s.RegisterWhenStable) > 0 && e.Facts.Withheld(s) != "":
		return is("WITHHELD", model.SeverityWarning)
	}
	return is(s.Health, model.SeverityOK)
}

func (e Explainer) keepsCrashing(s *model.Service) bool { return state.IsInCrashLoop(s, e.Now) }

// failsFrontPage is false for a replica that gets no visitors yet, because it may still be starting.
func failsFrontPage(s *model.Service) bool {
	return s.Replica != nil && s.Replica.Serving && s.Replica.Front.Failure != ""
}

// hasFullMount is true only for replicas, whose app stands for their instances.
func hasFullMount(s *model.Service, n *model.Node) bool {
	return s.Replica != nil && n != nil && n.HasCondition(model.MountFull, string(s.InstanceID))
}

// AppVerdict judges an app with its replicas and its hosts.
func (e Explainer) AppVerdict(a *model.App) model.Verdict {
	v := e.replicasVerdict(a)
	if code, severity, _ := e.overrunOf(a); code != "" && v.Severity != model.SeverityCritical {
		v.Severity = severity
	}
	if v.Severity == model.SeverityOK && len(e.missedSecrets(a)) > 0 {
		v = is(degraded, model.SeverityWarning)
	}
	return withOutages(v, e.Facts.SymptomsOf(a.ID))
}

// withOutages returns the verdict of an app or an instance with the failures of its domains taken into account.
func withOutages(v model.Verdict, symptoms []state.Symptom) model.Verdict {
	for _, s := range symptoms {
		if failsVisitors(s) && v.Severity != model.SeverityCritical && v.Severity != model.SeverityIdle {
			v = is(degraded, s.Severity)
			v.Outage = s.Summary
		}
	}
	return v
}

func (e Explainer) replicasVerdict(a *model.App) model.Verdict {
	switch a.Status {
	case model.AppStopped:
		return is(a.Status, model.SeverityIdle)
	case model.AppStopping, model.AppRemoving:
		return is(a.Status, model.SeverityBusy)
	case model.AppFailed:
		return is(a.Status, model.SeverityCritical)
	}
	sick, works := e.sickReplicas(a)
	isDegraded := len(sick) > 0 || a.Status == model.AppDegraded
	switch {
	case isDegraded && works == 0 && a.Replicas > 0 && e.hasServed(a):
		return e.absenceVerdict(a, sick)
	case a.Status == model.AppPaused:
		return is(a.Status, model.SeverityWarning)
	case isDegraded:
		return is(degraded, model.SeverityWarning)
	case a.CurrentRelease == 0 && a.ReasonCode().LacksRoom() && e.isInterrupted(a): // no deadline ends this after an undo
		return is("DOWN", model.SeverityCritical)
	case a.WaitingReplicas > 0:
		return is("WAITING", model.SeverityWarning)
	case a.Status == model.AppDeploying:
		return is(a.Status, model.SeverityBusy)
	case e.failedRelease(a) != nil:
		return is(rolledBack, model.SeverityWarning)
	case a.Status == model.AppCompleted:
		return is(a.Status, model.SeverityIdle)
	case a.Replicas == 0:
		return is("IDLE", model.SeverityIdle)
	}
	return is(a.Status, model.SeverityOK)
}

// absenceVerdict judges an app of which no replica is known to work. Replicas outlive their agent, unless they need a
// lease, so only the ingresses can tell whether one on a silent node serves.
func (e Explainer) absenceVerdict(a *model.App, sick []*model.Service) model.Verdict {
	v := is("DOWN", model.SeverityCritical)
	isOutage := func(s state.Symptom) bool { return failsVisitors(s) && s.Severity == model.SeverityCritical }
	if slices.ContainsFunc(e.Facts.SymptomsOf(a.ID), isOutage) {
		return v
	}
	for _, s := range sick {
		i := e.View.AnyInstance(s.InstanceID)
		if e.ServiceVerdict(s).State == unstable {
			v.State = unstable
		}
		if e.ServiceVerdict(s).State != unreachable || s.Status != model.ServiceRunning || i.Lease > 0 {
			continue
		}
		v.State = unreachable
		if at := e.Facts.ServedAt(a); at.After(e.View.NodeByUID(i.NodeUID).StatusSince) && e.Now.Sub(at) < ServedFor {
			v.Severity = model.SeverityWarning
		}
	}
	return v
}

// stillServes reports whether visitors get answers from an app whose nodes are silent.
func (e Explainer) stillServes(a *model.App) bool {
	return e.replicasVerdict(a) == is(unreachable, model.SeverityWarning)
}

// sickReplicas returns the replicas that should run and have a problem, and the number of serving replicas.
func (e Explainer) sickReplicas(a *model.App) (sick []*model.Service, works int) {
	for s := range e.View.ReplicasOf(a.ID) {
		if s.Gone() || s.Desired != model.WantRunning {
			continue
		}
		severity := e.ServiceVerdict(s).Severity
		if severity.IsProblem() {
			sick = append(sick, s)
		}
		if s.Replica.Serving && s.Status == model.ServiceRunning && severity != model.SeverityCritical {
			works++
		}
	}
	return sick, works
}

// failedRelease returns the latest release of an app if it has failed, and nothing was deployed since.
func (e Explainer) failedRelease(a *model.App) *model.Release {
	return e.View.UnresolvedFailure(a)
}
