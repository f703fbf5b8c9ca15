package explain

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/internal/naming"
)

const (
	// stuckAfter is the time without a change after which a start or a stop counts as stuck.
	stuckAfter = 5 * time.Minute
	// settleFor is the time for which a service that has crashed repeatedly must run before it counts as healthy.
	settleFor = 30 * time.Second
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

func is[S ~string](state S, severity muster.Severity) muster.Verdict {
	return muster.Verdict{State: string(state), Severity: severity}
}

// NodeVerdict judges a node.
func (e Explainer) NodeVerdict(n *muster.Node) muster.Verdict {
	own := func(c muster.NodeCondition) bool { return !c.Notice && isOfNode(c) }
	switch {
	case n.Status == muster.Unhealthy:
		return muster.Verdict{State: string(n.Status), Severity: muster.SeverityCritical, Stale: true}
	case n.Status == muster.Pruned && !n.Forgotten:
		return muster.Verdict{State: string(n.Status), Severity: muster.SeverityWarning, Stale: true}
	case !n.Live():
		return is(n.Status, muster.SeverityIdle)
	case slices.ContainsFunc(n.Conditions, own):
		return is(degraded, muster.SeverityWarning)
	case n.Drain != nil && n.Drain.Done == nil:
		return is("DRAINING", muster.SeverityBusy)
	case n.Drain != nil:
		return is("DRAINED", muster.SeverityIdle)
	case !n.Schedulable:
		return is("CORDONED", muster.SeverityIdle)
	}
	return is(n.Status, muster.SeverityOK)
}

// isOfNode reports whether a condition concerns the node, and not one instance or service on it.
func isOfNode(c muster.NodeCondition) bool {
	return !naming.IsInstanceID(c.Object) && !naming.IsServiceID(c.Object)
}

// troubles reports whether a node has a condition of this object that is more than a notice.
func troubles(n *muster.Node, id string) bool {
	return n != nil &&
		slices.ContainsFunc(n.Conditions, func(c muster.NodeCondition) bool { return c.Object == id && !c.Notice })
}

func isSilent(n *muster.Node) bool { return n != nil && n.Status == muster.Unhealthy }

// isStuck reports whether an object has not changed for long. A drain is no such time.
func (e Explainer) isStuck(id string, revision int64, drainUntil *time.Time) bool {
	if drainUntil != nil && e.Now.Sub(*drainUntil) < stuckAfter {
		return false
	}
	at := e.Facts.ChangedAt(id, revision)
	return !at.IsZero() && e.Now.Sub(at) >= stuckAfter
}

// InstanceVerdict judges an instance with its services.
func (e Explainer) InstanceVerdict(i *muster.Instance) muster.Verdict {
	n := e.View.NodeByUID(i.NodeUID)
	v := e.machineVerdict(i, n)
	if v.Severity != muster.SeverityOK {
		return v
	}
	for _, s := range e.View.ServicesOf(i.ID) {
		v = withService(v, e.serviceVerdict(s, i, n))
	}
	return v
}

// withService returns the verdict of a running instance with one more of its services taken into account.
func withService(v, service muster.Verdict) muster.Verdict {
	switch {
	case service.Severity.IsProblem():
		return is(degraded, muster.SeverityWarning)
	case service.State == starting && v.Severity == muster.SeverityOK:
		return service
	}
	return v
}

// machineVerdict judges an instance without its services.
func (e Explainer) machineVerdict(i *muster.Instance, n *muster.Node) (v muster.Verdict) {
	defer func() { v.Stale = isSilent(n) || i.Status == muster.Lost }()
	switch i.Status {
	case muster.Failed, muster.Lost:
		return is(i.Status, muster.SeverityCritical)
	case muster.Pending, muster.Unknown:
		return is(i.Status, muster.SeverityWarning)
	case muster.Stopped, muster.Terminated:
		return is(i.Status, muster.SeverityIdle)
	case muster.Stopping, muster.Terminating:
		if isSilent(n) || e.isStuck(string(i.ID), i.Revision, i.DrainUntil) {
			return is(stuck, muster.SeverityWarning)
		}
		return is(i.Status, muster.SeverityBusy)
	}
	switch {
	case isSilent(n):
		return is(unreachable, muster.SeverityCritical)
	case i.Status == muster.Provisioning && e.isStuck(string(i.ID), i.Revision, nil):
		return is(stuck, muster.SeverityWarning)
	case i.Status == muster.Provisioning:
		return is(starting, muster.SeverityBusy)
	case troubles(n, string(i.ID)):
		return is(degraded, muster.SeverityWarning)
	}
	return is(i.Status, muster.SeverityOK)
}

// ServiceVerdict judges a service with its instance and node.
func (e Explainer) ServiceVerdict(s *muster.Service) muster.Verdict {
	i := e.View.AnyInstance(s.InstanceID)
	if i == nil {
		return is(s.Status, muster.SeverityIdle)
	}
	return e.serviceVerdict(s, i, e.View.NodeByUID(i.NodeUID))
}

func (e Explainer) serviceVerdict(s *muster.Service, i *muster.Instance, n *muster.Node) (v muster.Verdict) {
	defer func() { v.Stale = isSilent(n) || i.Status == muster.Lost }()
	switch {
	case s.Gone(), s.Status == muster.ServiceStopped:
		return is(s.Status, muster.SeverityIdle)
	case s.Status == muster.ServiceUnknown:
		return is(s.Status, muster.SeverityWarning)
	case s.Status == muster.ServiceStopping, s.Status == muster.ServiceRemoving:
		if isSilent(n) || e.isStuck(string(s.ID), s.Revision, s.DrainUntil) {
			return is(stuck, muster.SeverityWarning)
		}
		return is(s.Status, muster.SeverityBusy)
	case s.Status == muster.ServiceFailed, s.Status == muster.ServiceLost:
		return is(s.Status, muster.SeverityCritical)
	case i.Status != muster.Running || isSilent(n):
		return e.machineVerdict(i, n)
	case s.Status == muster.ServiceRestarting:
		return is(s.Status, muster.SeverityCritical)
	case s.Status != muster.ServiceRunning && e.isStuck(string(s.ID), s.Revision, nil):
		return is(stuck, muster.SeverityWarning)
	case s.Status != muster.ServiceRunning:
		return is(starting, muster.SeverityBusy)
	}
	return e.runningVerdict(s, n)
}

// runningVerdict judges a service whose process runs on a node that is heard.
func (e Explainer) runningVerdict(s *muster.Service, n *muster.Node) muster.Verdict {
	fails := func(c muster.CheckResult) bool {
		return c.Status == muster.CheckCritical || c.Status == muster.CheckWarning
	}
	switch {
	case s.Health == muster.HealthBad:
		return is(s.Health, muster.SeverityCritical)
	case s.Restarts > 1 && e.Now.Sub(e.Facts.ChangedAt(string(s.ID), s.Revision)) < settleFor:
		return is(unstable, muster.SeverityWarning)
	case s.Health == muster.HealthUnknown:
		return is(starting, muster.SeverityBusy)
	case s.Health != muster.HealthOK, slices.ContainsFunc(s.CheckResults, fails), troubles(n, string(s.ID)):
		return is(degraded, muster.SeverityWarning)
	case len(s.RegisterWhenStable) > 0 && e.Facts.Withheld(s) != "":
		return is("WITHHELD", muster.SeverityWarning)
	}
	return is(s.Health, muster.SeverityOK)
}

// AppVerdict judges an app with its replicas.
func (e Explainer) AppVerdict(a *muster.App) muster.Verdict {
	switch a.Status {
	case muster.AppStopped:
		return is(a.Status, muster.SeverityIdle)
	case muster.AppStopping, muster.AppRemoving:
		return is(a.Status, muster.SeverityBusy)
	case muster.AppFailed:
		return is(a.Status, muster.SeverityCritical)
	}
	sick, works := e.sickReplicas(a)
	switch {
	case works == 0 && a.Replicas > 0 && (len(sick) > 0 || a.Status == muster.AppDegraded) && a.CurrentRelease > 0:
		return is("DOWN", muster.SeverityCritical)
	case a.Status == muster.AppPaused:
		return is(a.Status, muster.SeverityWarning)
	case a.Status == muster.AppDegraded, len(sick) > 0:
		return is(degraded, muster.SeverityWarning)
	case a.WaitingReplicas > 0:
		return is("WAITING", muster.SeverityWarning)
	case a.Status == muster.AppDeploying:
		return is(a.Status, muster.SeverityBusy)
	case e.failedRelease(a) != nil:
		return is(rolledBack, muster.SeverityWarning)
	case a.Replicas == 0:
		return is("IDLE", muster.SeverityIdle)
	}
	return is(a.Status, muster.SeverityOK)
}

// sickReplicas returns the replicas that should run and have a problem, and the number of serving replicas.
func (e Explainer) sickReplicas(a *muster.App) (sick []*muster.Service, works int) {
	for s := range e.View.ReplicasOf(a.ID) {
		if s.Gone() || s.Desired != muster.WantRunning {
			continue
		}
		severity := e.ServiceVerdict(s).Severity
		if severity.IsProblem() {
			sick = append(sick, s)
		}
		if s.Replica.Serving && s.Status == muster.ServiceRunning && severity != muster.SeverityCritical {
			works++
		}
	}
	return sick, works
}

// failedRelease returns the latest release of an app if it has failed, and no other rollout has begun.
func (e Explainer) failedRelease(a *muster.App) *muster.Release {
	latest := e.View.Release(a.ID, a.LatestRelease)
	if latest == nil || latest.Status != muster.ReleaseFailed {
		return nil
	}
	return latest
}
