package inspect

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// facts implements explain.Facts.
type facts struct {
	*Area
	ctx       context.Context
	v         View
	lookUpTag bool
	observed  func() *observation
}

// Explainer returns an explainer that observes the symptoms when it first needs them. With lookUpTag, it asks the
// registries of images for their tags.
func (r *Area) Explainer(ctx context.Context, lookUpTag bool) explain.Explainer {
	v := r.ViewFor(ctx)
	observed := sync.OnceValue(func() *observation { return r.observeSymptoms(v) })
	return r.explainerOf(facts{r, ctx, v, lookUpTag, observed})
}

// QuickExplainer returns an explainer with the symptoms of the last poll, for the rows of lists.
func (r *Area) QuickExplainer(ctx context.Context) explain.Explainer {
	return r.QuickExplainerOf(ctx, r.ViewFor(ctx))
}

// QuickExplainerOf is QuickExplainer for a given view.
func (r *Area) QuickExplainerOf(ctx context.Context, v View) explain.Explainer {
	polled := cmp.Or(r.symptoms.Load(), &observation{})
	observed := func() *observation { return polled }
	if !v.Scope.All() {
		observed = sync.OnceValue(func() *observation { return polled.visibleIn(v) })
	}
	return r.explainerOf(facts{r, ctx, v, false, observed})
}

func (r *Area) explainerOf(source facts) explain.Explainer {
	explainer := explain.Explainer{View: source.v, Facts: source, Now: r.Opts.Now(), Extension: r.judge}
	if r.past != nil {
		explainer.Until = r.past.Revision
	}
	return explainer
}

func (f facts) Health(service *model.Service) (model.ServiceHealth, string) {
	health := explain.EffectiveHealth(f.v, service)
	if service.Replica != nil {
		health.Reason = cmp.Or(f.judge.ReasonOfReplica(f.v, service), health.Reason)
	}
	return health.Health, health.Reason
}

func (f facts) NodeEvidence(node *model.Node) *model.Evidence { return f.heartbeats.NodeEvidence(node) }

func (f facts) InstanceEvidence(instance *model.Instance) *model.Evidence {
	return f.heartbeats.InstanceEvidence(instance)
}

func (f facts) ServiceEvidence(service *model.Service) *model.Evidence {
	return f.services.ServiceEvidence(service)
}

func (f facts) LastSeen(node *model.Node) time.Time { return f.heartbeats.LastSeen(node) }

func (f facts) CheckResults(service *model.Service) []model.CheckResult {
	if f.v.HidesService(service.ID) {
		return slices.Clone(service.CheckResults)
	}
	return f.services.CheckResults(service)
}

func (f facts) Withheld(service *model.Service) string {
	if f.v.HasEntries(service.ID) || !f.discovery.IsWithheld(service) {
		return ""
	}
	return f.discovery.NotRegistered(service)
}

func (f facts) Refusals(instance *model.Instance) []*model.Refusal {
	// Only a length can be invalid.
	refusals, _ := f.fleet.PendingBecause(state.ScopeOf(f.ctx), instance, new(model.MaxPage))
	return refusals
}

func (f facts) Symptoms() []state.Symptom { return f.observed().all }

func (f facts) SymptomsOf(owner model.OwnerID) []state.Symptom { return f.observed().byOwner[owner] }

func (f facts) HasIngressReports() bool { return f.observed().hasIngressReports }

func (f facts) OutdatedSecrets(s *model.Service) []string { return fleet.OutdatedSecrets(f.v, s) }

func (f facts) ProjectOfVolume(name string) string { return volumes.ProjectOfUsers(f.v, name) }

func (f facts) DataLostWith(node *model.Node) []string {
	if !f.v.Scope.All() {
		return nil
	}
	return volumes.UsersOfLost(f.v, node)
}

func (f facts) UnsavedOn(node *model.Node) (turnedOff, others []string) {
	return volumes.UnsavedOn(f.v, node)
}

// Conditions leaves out those for which Symptoms has the details. The two are read at different moments, so a fault
// that begins in between would be a problem twice.
func (f facts) Conditions() []*model.Condition {
	all := f.conditions(f.v)
	if f.past != nil || !f.v.Scope.All() {
		return all
	}
	return slices.DeleteFunc(all, func(condition *model.Condition) bool {
		return problemcode.Has(condition.Name, problemcode.HasSymptoms)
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
		if change := f.past.Newest[id]; change != nil {
			return change.At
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

func (f facts) ManualEntries(service *model.Service) []model.Registration {
	return f.discovery.ManualEntries(f.v, service)
}
