package insight

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/jobs"
	"github.com/muster-cloud/muster/registry/internal/operations"
	"github.com/muster-cloud/muster/registry/internal/problemcode"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// facts implements explain.Facts.
type facts struct {
	*Area
	ctx       context.Context
	v         View
	lookUpTag bool
	observed  func() *observation
}

// explainer returns one that observes the symptoms when it first needs them.
func (r *Area) explainer(ctx context.Context, lookUpTag bool) explain.Explainer {
	v := r.ViewFor(ctx)
	observed := sync.OnceValue(func() *observation { return r.observeSymptoms(v) })
	return r.explainerOf(facts{r, ctx, v, lookUpTag, observed})
}

// quickExplainer returns one with the symptoms of the last poll, for the rows of lists.
func (r *Area) quickExplainer(ctx context.Context) explain.Explainer {
	return r.quickExplainerOf(ctx, r.ViewFor(ctx))
}

func (r *Area) quickExplainerOf(ctx context.Context, v View) explain.Explainer {
	polled := cmp.Or(r.symptoms.Load(), &observation{})
	observed := func() *observation { return polled }
	if !v.Scope.All() {
		observed = sync.OnceValue(func() *observation { return polled.within(v) })
	}
	return r.explainerOf(facts{r, ctx, v, false, observed})
}

func (r *Area) explainerOf(f facts) explain.Explainer {
	e := explain.Explainer{View: f.v, Facts: f, Now: r.Opts.Now()}
	if r.past != nil {
		e.Until = r.past.cursor.Revision
	}
	return e
}

func (f facts) Health(s *model.Service) (model.ServiceHealth, string) {
	w := fleet.HealthOf(f.v, s)
	return w.Health, w.Reason
}

func (f facts) NodeEvidence(n *model.Node) *model.Evidence { return f.heartbeats.NodeEvidence(n) }

func (f facts) InstanceEvidence(i *model.Instance) *model.Evidence {
	return f.heartbeats.InstanceEvidence(i)
}

func (f facts) ServiceEvidence(s *model.Service) *model.Evidence { return f.fleet.ServiceEvidence(s) }

func (f facts) LastSeen(n *model.Node) time.Time { return f.heartbeats.LastSeen(n) }

func (f facts) CheckResults(s *model.Service) []model.CheckResult { return f.fleet.CheckResults(s) }

func (f facts) VolumeRecordsOf(a *model.App) []*model.VolumeRecord {
	return f.volumes.VolumeRecordsOf(a)
}

func (f facts) Withheld(s *model.Service) string {
	if f.v.HasEntries(s.ID) || !f.discovery.IsWithheld(s) {
		return ""
	}
	return f.discovery.NotRegistered(s)
}

func (f facts) Refusals(i *model.Instance) []*model.Refusal {
	refusals, _ := f.fleet.PendingBecause(state.ScopeOf(f.ctx), i, new(model.MaxPage)) // only a length can be invalid
	return refusals
}

func (f facts) Symptoms() []state.Symptom { return f.observed().all }

func (f facts) SymptomsOf(owner model.AppID) []state.Symptom { return f.observed().byApp[owner] }

func (f facts) HasIngressReports() bool { return f.observed().hasIngressReports }

func (f facts) ProjectOf(a *model.App) *model.Project { return projects.SettingsOf(f.v, a.Project) }

func (f facts) OperationsOn(a *model.App) (all []*model.Operation) {
	for _, o := range claims.On(f.v, a) {
		if operations.IsVisible(f.v, o) {
			all = append(all, &o.Operation)
		}
	}
	return all
}

func (f facts) HasHosts(a *model.App) bool { return len(hosts.Of(f.v, a.ID)) > 0 }

func (f facts) MissedSecrets(a *model.App) []string { return catalog.MissedSecrets(f.v, a) }

func (f facts) ServedAt(a *model.App) time.Time {
	if f.past != nil {
		return time.Time{}
	}
	return hosts.ServedAt(f.hosts, a.ID)
}

func (f facts) ProjectOfVolume(name string) string {
	if apps := volumes.AppsOf(f.v, name); len(apps) > 0 {
		return strings.ToLower(apps[0].Project)
	}
	if users := volumes.JobsOf(f.v, name); len(users) > 0 {
		return strings.ToLower(users[0].Project)
	}
	if volumes.IsRoot(f.v, name) {
		return ""
	}
	return explain.ProjectOfPath(volumes.OwnerOf(f.v, name))
}

func (f facts) UnsavedOn(n *model.Node) (turnedOff, others []string) {
	return volumes.UnsavedOn(f.v, n)
}

func (f facts) DataLostWith(n *model.Node) []string {
	if !f.v.Scope.All() {
		return nil
	}
	lost := volumes.LostWith(f.v, n)
	isCopy := func(project string) bool { return state.CopyNamed(f.v, project) != nil }
	names := slices.DeleteFunc(volumes.ProjectsWith(f.v, lost), isCopy)
	for _, i := range state.PersistentUsers(f.v, lost...) {
		names = append(names, i.Name)
	}
	return names
}

func (f facts) RecoverCommand(a *model.App) (string, []string) { return volumes.RecoverCommand(f.v, a) }

// Conditions leaves out those for which Symptoms has the details. The two are read at different moments, so a fault
// that begins in between would be a problem twice.
func (f facts) Conditions() []*model.Condition {
	all := f.conditions(f.v)
	if f.past != nil || !f.v.Scope.All() {
		return all
	}
	return slices.DeleteFunc(all, func(c *model.Condition) bool {
		return problemcode.Has(c.Name, problemcode.HasSymptoms)
	})
}

func (f facts) FailedPulls() []explain.FailedPull {
	if !f.v.Scope.All() {
		return nil
	}
	return f.catalog.Pulls.Failures(f.v, f.Opts.Now())
}

func (f facts) Tag(image string) *model.ImageTag {
	if !f.lookUpTag {
		return nil
	}
	return f.catalog.ImageTag(f.ctx, image)
}

func (f facts) ChangedAt(id string, revision int64) time.Time {
	if f.past != nil {
		if c := f.past.newest[id]; c != nil {
			return c.At
		}
		return time.Time{}
	}
	if revision > f.Hub.Head().Revision { // committed, and about to be published
		return f.Opts.Now()
	}
	changes, _, err := f.Hub.After(f.ctx, revision-1, 1)
	if err != nil || len(changes) == 0 {
		return time.Time{}
	}
	return changes[0].At
}

// WhyNode explains the state of a node.
func (r *Area) WhyNode(ctx context.Context, n *model.Node) *model.Why {
	return r.withPaths(ctx, n, r.explainer(ctx, false).Node(n))
}

// WhyInstance explains the state of an instance.
func (r *Area) WhyInstance(ctx context.Context, i *model.Instance) *model.Why {
	return r.explainer(ctx, false).Instance(i)
}

// WhyService explains the state of a service.
func (r *Area) WhyService(ctx context.Context, s *model.Service) *model.Why {
	return r.explainer(ctx, false).Service(s)
}

// WhyApp explains the state of an app.
func (r *Area) WhyApp(ctx context.Context, a *model.App) *model.Why {
	return r.explainer(ctx, false).App(a)
}

// WhyCluster lists the problems of the cluster.
func (r *Area) WhyCluster(ctx context.Context) *model.Why { return r.recentSurvey(ctx, false).Why }

// Why explains the node, instance, service, app, project, job or volume with an id or name, or returns nil. With
// lookUpTag, it asks the registry of the object's image whether its tag has moved. CONFLICT: the name is ambiguous.
func (r *Area) Why(ctx context.Context, given string, lookUpTag bool) (*model.Why, error) {
	if err := model.CheckID("id", given); err != nil {
		return nil, err
	}
	e := r.explainer(ctx, lookUpTag)
	if why, err := r.explainName(ctx, e, given); why != nil || err != nil {
		return why, err
	}
	id, err := core.ResolveExternal(e.View, model.ServiceID(given), "")
	if s := e.View.Service(id); s != nil {
		return e.Service(s), nil
	}
	return nil, err
}

// explainName explains what an id or a name means apart from the names of external services, which count last.
func (r *Area) explainName(ctx context.Context, e explain.Explainer, given string) (*model.Why, error) {
	id := given
	if !naming.IsInstanceID(id) && !naming.IsServiceID(id) {
		var err error
		if id, err = core.ResolveHostedID(e.View, given); err != nil {
			return nil, err
		}
	}
	if s := e.View.Service(model.ServiceID(id)); s != nil {
		return e.Service(s), nil
	}
	if i := e.View.Instance(model.InstanceID(id)); i != nil {
		return e.Instance(i), nil
	}
	if a := e.View.App(model.AppID(id)); a != nil {
		return e.App(a), nil
	}
	if n := e.View.LiveNode(given); n != nil {
		return r.withPaths(ctx, n, e.Node(n)), nil
	}
	if n := e.LostNode(model.NodeID(given)); n != nil {
		return e.Node(n), nil
	}
	p, apps := projects.SettingsOf(e.View, given), projects.AppsOf(e.View, given)
	if p.Applied != nil || len(apps) > 0 {
		return e.Project(p, core.Projects.ID(p.Name), projects.InOrder(apps), r.findings(ctx, e, false)), nil
	}
	if j, _ := jobs.Find(e.View, strings.TrimPrefix(given, state.Jobs.ID(""))); j != nil {
		return e.Job(j), nil
	}
	if name := strings.TrimPrefix(given, "volume/"); e.View.Scope.SeesApps() && e.View.Scope.SeesVolume(e.View, name) {
		if lost := volumes.WhereLost(e.View, name); lost != "" || volumes.Exists(e.View, name) {
			return e.Volume(name, lost, r.findings(ctx, e, false)), nil
		}
	}
	return nil, nil
}

// CauseDepth is the number of an object's newest changes that Cause needs.
const CauseDepth = 8

// Cause returns the newest of an object's changes that changed its status or health, or else the newest. changes has
// the newest first.
func Cause(changes []*model.Change) *model.Change {
	for k, c := range changes {
		switch {
		case c.Status != c.PreviousStatus,
			c.Service != nil && c.Previous != nil && c.Previous.Health != c.Service.Health,
			c.Node != nil && c.Previous != nil && c.Previous.Schedulable != c.Node.Schedulable,
			c.Node != nil && k+1 < len(changes) && len(changes[k+1].Node.Conditions) != len(c.Node.Conditions):
			return c
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return changes[0]
}

// WarningsOf returns the warnings that hold for an app as it is.
func (f facts) WarningsOf(a *model.App) []model.Warning {
	v := f.v
	// The change log, from which the past is read, does not have the acknowledgements.
	if release := v.Release(a.ID, a.TargetRelease); release != nil && f.past == nil {
		warnings := append(volumes.ReviewChange(v, a, a, release).Warnings, release.PortWarnings()...)
		if a.Address == "" && f.network.AppAddresses(v).Take(a) == "" {
			warnings = append(warnings, a.AddressWarnings()...)
		}
		if projects.RegistersInstances(release) {
			warnings = append(warnings, projects.FeedWarnings(v, projects.SettingsOf(v, a.Project), a.Name)...)
		}
		if a.Member != nil {
			return volumes.WithComposeAdvice(warnings)
		}
		return warnings
	}
	return nil
}
