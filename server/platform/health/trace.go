package health

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// tracer finds the causes of the problems of apps, their domains, and jobs.
type tracer struct {
	Explainer
	core explain.Tracer
	uses *externaluse.Index
}

// muteCopies turns the findings in the copies of projects into notices, or leaves them out, because people make a copy
// in order to try what may fail. A copy that the server has made reports to its owner alone.
func muteCopies(v state.View, problems map[string]*explain.Finding) {
	for key, f := range problems {
		switch copied := appstate.CopyNamed(v, f.Project); {
		case copied == nil:
		case copied.Purpose != model.CopyRequested, f.Notice, f.Instance != "":
			delete(problems, key)
		default:
			f.Notice = true
		}
	}
}

func (t tracer) trace(f *explain.Finding) {
	switch source := f.Source.(type) {
	case *model.App:
		t.traceApp(f, source)
	case *appstate.Job:
		t.traceJob(f, source)
	case *state.Symptom:
		if a := appstate.App(t.View, source.App); a != nil && explain.FailsVisitors(*source) {
			t.traceDomain(f, a)
		}
	}
}

// traceDomain finds out why the visitors of an app's domain are not served.
func (t tracer) traceDomain(f *explain.Finding, a *model.App) {
	f.Settings = a.AlertSettings
	t.core.TraceToOwner(f, AppSubject(a))
	t.core.SetCause(f, explain.KeyOf(explain.SubjectOf(f.Key), problemcode.AuthMissing))
	t.traceExternalCause(f, a)
	t.traceDependencies(f, a)
	t.core.SetCause(f, explain.KeyOf("project/"+f.Project, appproblem.VersionBroken))
}

func (t tracer) traceApp(f *explain.Finding, a *model.App) {
	if f.Code == appproblem.AppUnhealthy {
		t.traceReplicas(f, a)
	}
	t.traceExternalCause(f, a)
	t.traceDependencies(f, a)
}

func (t tracer) traceReplicas(f *explain.Finding, a *model.App) {
	sick, _ := t.sickReplicas(a)
	// The checks of a new replica may fail until its program is up.
	sick = slices.DeleteFunc(sick, func(s *model.Service) bool {
		return !s.Replica.Serving && s.Status == model.ServiceRunning && s.Restarts == 0
	})
	failsItself := slices.ContainsFunc(sick, func(s *model.Service) bool { return !t.ServiceVerdict(s).Stale })
	f.Passive = !failsItself && a.Status != model.AppFailed
	// A rollout that does not progress fails at its deadline.
	progresses := a.Status == model.AppDeploying && a.RollsOut() && a.WaitingReplicas == 0
	complete := a.ReadyReplicas >= a.Replicas && !a.RollsOut()
	f.Expected = f.Passive && len(sick) == 0 && (progresses || complete) && t.failedRelease(a) == nil
	if f.Tolerated && t.isMovedNow(a) {
		f.Expected = true
	}
	if f.Passive {
		for s := range t.View.ReplicasOf(a.ID) {
			if !s.Gone() && s.Desired == model.WantRunning {
				t.core.BlameNode(f, state.NodeOf(t.View.AnyInstance(s.InstanceID)))
			}
		}
	}
	for _, o := range t.platform.VolumeRecordsOf(a) {
		if n := t.View.NodeByUID(o.Home); n != nil && n.HasCondition(model.MissingVolume, o.Name) {
			t.core.SetCause(f, explain.NodeConditionKey(n, model.MissingVolume, o.Name))
		} else if f.Passive {
			t.core.BlameNode(f, o.Home)
		}
	}
}

// traceDependencies ignores an app whose alerts are off, because it would hide its dependents.
func (t tracer) traceDependencies(f *explain.Finding, a *model.App) {
	if a.Member == nil {
		return
	}
	for _, d := range a.Member.DependsOn {
		other := appstate.AppAt(t.View, model.AppPath(a.Project, d.App))
		if other == nil || d.Optional || t.replicasVerdict(other).Severity != model.SeverityCritical {
			continue
		}
		if on := other.AlertSettings.Alerts; on == nil || *on {
			t.core.SetCause(f, AppSubject(other))
		}
	}
}
