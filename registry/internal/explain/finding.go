package explain

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Findings are the problems of a survey with their causes. Their keys are subjects, such as node/a and app/shop/web.
type Findings struct {
	Problems map[string]*Finding
	Verdicts map[string]model.Verdict // of all nodes, apps, instances, services and jobs
}

// Finding is one problem.
type Finding struct {
	Severity model.Severity
	Explain  func() *model.Why
	// Cause is the subject of another problem from which this one follows, or empty.
	Cause string
	// Expected marks a usual part of a rollout or a drain.
	Expected bool
	// Passive reports that nothing in the subject fails by itself, as in an app that waits for room.
	Passive bool
	// Recovered marks a job that was kept from running, and has succeeded since.
	Recovered bool
	Settings  model.AlertSettings
}

// ConditionSubject returns the subject of a condition of the cluster.
func ConditionSubject(name model.ConditionName) string { return "cluster/" + string(name) }

// AppSubject returns the subject of an app.
func AppSubject(a *model.App) string { return "app/" + model.AppPath(a.Project, a.Name) }

func nodeSubject(n *model.Node) string { return "node/" + string(n.ID) }

// tracer finds the causes of problems.
type tracer struct {
	Explainer
	Findings
}

// Findings judges all objects, and traces each problem to its cause.
func (e Explainer) Findings(servers []*model.Server) Findings {
	s := e.judgeAll(func(*model.Node) model.Capacity { return model.Capacity{} })
	t := tracer{e, Findings{map[string]*Finding{}, make(map[string]model.Verdict, len(s.Summaries))}}
	for _, o := range s.Summaries {
		name := o.ID
		if o.Kind == model.KindApp {
			name = o.Name
		}
		t.Verdicts[strings.ToLower(string(o.Kind))+"/"+name] = o.Verdict
	}
	for _, j := range state.Jobs.From(e.View, "") {
		t.Verdicts["job/"+j.Path()] = e.jobVerdict(j)
	}
	for _, p := range s.problems {
		t.Problems[p.subject] = &Finding{Severity: p.severity, Explain: p.explain}
	}
	for subject, f := range t.Problems {
		switch kind, name, _ := strings.Cut(subject, "/"); kind {
		case "cluster":
			t.traceCondition(f, model.ConditionName(name))
		case "node":
			t.traceNode(f, name)
		case "app":
			t.traceApp(f, e.View.AppAt(name))
		case "job":
			t.traceJob(f, name)
		case "instance":
			t.traceInstance(f, model.InstanceID(name))
		case "service":
			t.traceInstance(f, e.View.Service(model.ServiceID(name)).InstanceID)
		}
	}
	t.traceServers(servers)
	return t.Findings
}

// setCause sets the first cause that is itself a problem.
func (t tracer) setCause(f *Finding, subject string) {
	if cause := t.Problems[subject]; f.Cause == "" && cause != nil && cause != f {
		f.Cause = subject
	}
}

// deadNode returns the subject of a node that is silent or pruned, or "" for any other.
func (t tracer) deadNode(uid model.NodeUID) string {
	if n := t.View.NodeByUID(uid); n != nil && n.Status != model.Healthy && t.Verdicts[nodeSubject(n)].Stale {
		return nodeSubject(n)
	}
	return ""
}

func (t tracer) traceCondition(f *Finding, name model.ConditionName) {
	switch name {
	case model.ReadOnly:
		t.setCause(f, ConditionSubject(model.DiskFailed))
	case model.NoIngress:
		for n := range t.View.Nodes() {
			t.setCause(f, t.deadNode(n.UID))
		}
	case model.VolumeBackupLate:
		for o := range t.View.VolumeRecords() {
			dead := t.deadNode(o.Home)
			if o.Every > 0 && o.Failure != "" && dead == "" {
				f.Cause = ""
				return
			}
			if o.Every > 0 {
				t.setCause(f, dead)
			}
		}
	}
}

func (t tracer) traceNode(f *Finding, name string) {
	n := t.View.LiveNode(name)
	if n == nil {
		n = t.LostNode(model.NodeID(name))
	}
	if n.Status != model.Healthy {
		f.Expected = n.Drain != nil && n.Drain.Done != nil && t.runsNothing(n)
	}
	if isSilent(n) {
		t.setCause(f, ConditionSubject(model.Brake))
	}
	if lacksOnlyPaths(n) { // both ends report a missing path
		for first := range state.Where(t.View.LiveNodes(), lacksOnlyPaths) {
			t.setCause(f, nodeSubject(first))
			break
		}
	}
}

func (t tracer) runsNothing(n *model.Node) bool {
	for i := range t.View.InstancesOn(n.UID) {
		if i.Desired == model.WantRunning && i.Status != model.Terminated {
			return false
		}
	}
	return true
}

func lacksOnlyPaths(n *model.Node) bool {
	other := func(c model.NodeCondition) bool { return !c.Notice && isOfNode(c) && c.Code != model.PathMissing }
	return n.Status == model.Healthy && n.HasCondition(model.PathMissing, "") &&
		!slices.ContainsFunc(n.Conditions, other)
}

func (t tracer) traceInstance(f *Finding, id model.InstanceID) {
	i := t.View.AnyInstance(id)
	f.Passive = i.Status == model.Lost
	t.setCause(f, t.deadNode(i.NodeUID))
	t.setCause(f, "instance/"+string(id))
	for _, s := range t.View.ServicesOf(id) {
		if s.Replica == nil {
			continue
		}
		if a := t.View.App(s.Replica.AppID); a != nil {
			f.Settings = a.AlertSettings
			t.setCause(f, AppSubject(a))
		}
	}
}

func (t tracer) traceApp(f *Finding, a *model.App) {
	sick, _ := t.sickReplicas(a)
	// The checks of a new replica may fail until its program is up.
	sick = slices.DeleteFunc(sick, func(s *model.Service) bool {
		return !s.Replica.Serving && s.Status == model.ServiceRunning && s.Restarts == 0
	})
	failsItself := slices.ContainsFunc(sick, func(s *model.Service) bool { return !t.ServiceVerdict(s).Stale })
	failsItself = failsItself || len(t.Facts.FailingHosts(a)) > 0
	f.Settings = a.AlertSettings
	f.Passive = !failsItself && !a.Paused && a.Status != model.AppFailed &&
		t.Verdicts[AppSubject(a)].State != rolledBack
	// A rollout that does not progress fails at its deadline.
	progresses := a.Status == model.AppDeploying && a.RollsOut() && a.WaitingReplicas == 0
	complete := a.ReadyReplicas >= a.Replicas && !a.RollsOut()
	f.Expected = f.Passive && len(sick) == 0 && (progresses || complete) && t.failedRelease(a) == nil
	if f.Passive {
		for s := range t.View.ReplicasOf(a.ID) {
			if !s.Gone() && s.Desired == model.WantRunning {
				t.setCause(f, t.deadNode(state.NodeOf(t.View.AnyInstance(s.InstanceID))))
			}
		}
	}
	for _, o := range t.Facts.VolumeRecordsOf(a) {
		if n := t.View.NodeByUID(o.Home); n != nil && n.HasCondition(model.MissingVolume, o.Name) {
			t.setCause(f, nodeSubject(n))
		} else if f.Passive {
			t.setCause(f, t.deadNode(o.Home))
		}
	}
	if a.Member != nil {
		t.traceDependencies(f, a)
	}
}

// traceDependencies ignores an app whose alerts are off, because it would hide its dependents.
func (t tracer) traceDependencies(f *Finding, a *model.App) {
	for _, d := range a.Member.DependsOn {
		other := t.View.AppAt(model.AppPath(a.Project, d.App))
		if other == nil || d.Optional || t.Verdicts[AppSubject(other)].Severity != model.SeverityCritical {
			continue
		}
		if on := other.AlertSettings.Alerts; on == nil || *on {
			t.setCause(f, AppSubject(other))
		}
	}
}
