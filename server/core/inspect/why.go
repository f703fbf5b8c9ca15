package inspect

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// WhyNode explains the state of a node.
func (r *Area) WhyNode(ctx context.Context, node *model.Node) *model.Why {
	return r.withPaths(ctx, node, r.Explainer(ctx, false).Node(node))
}

// WhyInstance explains the state of an instance.
func (r *Area) WhyInstance(ctx context.Context, instance *model.Instance) *model.Why {
	return r.Explainer(ctx, false).Instance(instance)
}

// WhyService explains the state of a service.
func (r *Area) WhyService(ctx context.Context, service *model.Service) *model.Why {
	return r.Explainer(ctx, false).Service(service)
}

// ServiceWarnings names the entries of a service that neither a failure nor a maintenance withdraws.
func (r *Area) ServiceWarnings(ctx context.Context, service *model.Service) []model.Warning {
	return r.QuickExplainer(ctx).ServiceWarnings(service)
}

// WhyCluster lists the problems of the cluster.
func (r *Area) WhyCluster(ctx context.Context) *model.Why { return r.recentSurvey(ctx, false).Why }

// Why explains the node, instance, service, volume or object of the Judge with an id or name, or returns nil. With
// lookUpTag, it asks the registry of the object's image whether its tag has moved. Of several services with one name,
// it explains the worst. CONFLICT: the name is ambiguous in another way.
func (r *Area) Why(ctx context.Context, given string, lookUpTag bool) (*model.Why, error) {
	if err := model.CheckID("id", given); err != nil {
		return nil, err
	}
	explainer := r.Explainer(ctx, lookUpTag)
	why, err := r.explainName(ctx, explainer, given)
	if model.CodeOf(err) == model.Conflict {
		if fleet := fleetNamed(explainer.View, given); len(fleet) > 0 {
			return explainer.WorstService(fleet), nil
		}
		if ending := base.LatestInstance(explainer.View, given); ending != nil && !hasLivingService(explainer.View, given) {
			return explainer.Instance(ending), nil
		}
	}
	if why != nil || err != nil {
		return why, err
	}
	if why := explainer.LostLease(given); why != nil {
		return why, nil
	}
	if why := explainer.WorstService(slices.Collect(base.ExternalsNamed(explainer.View, given))); why != nil {
		return why, nil
	}
	if ended := base.LatestInstance(explainer.View, given); ended != nil {
		return explainer.Instance(ended), nil
	}
	return nil, nil
}

func hasLivingService(v View, name string) bool {
	return slices.ContainsFunc(slices.Collect(v.ServicesCalled(name)), func(s *model.Service) bool { return !s.Gone() })
}

// fleetNamed returns the services that share a name. It returns nil if the name also means something else: a replica,
// or an instance that has none of these services.
func fleetNamed(v View, name string) (fleet []*model.Service) {
	hasMember := map[model.InstanceID]bool{}
	for service := range v.ServicesCalled(name) {
		if service.Gone() {
			continue
		}
		if service.Replica != nil {
			return nil
		}
		fleet = append(fleet, service)
		hasMember[service.InstanceID] = true
	}
	for instance := range v.InstancesCalled(name) {
		if instance.Desired != model.WantTerminated && instance.Status != model.Terminated && !hasMember[instance.ID] {
			return nil
		}
	}
	return fleet
}

// explainName explains what an id or a name means apart from the names of external services, which count last.
func (r *Area) explainName(ctx context.Context, explainer explain.Explainer, given string) (*model.Why, error) {
	id := given
	if !naming.IsInstanceID(id) && !naming.IsServiceID(id) {
		var err error
		if id, err = base.ResolveHostedID(explainer.View, given); err != nil {
			return nil, err
		}
	}
	if service := explainer.View.Service(model.ServiceID(id)); service != nil {
		return explainer.Service(service), nil
	}
	if instance := explainer.View.Instance(model.InstanceID(id)); instance != nil {
		return explainer.Instance(instance), nil
	}
	problems := func() map[string]*explain.Finding { return r.findings(ctx, explainer, false) }
	if explainer.View.Owner(model.OwnerID(id)) != nil {
		return r.judge.Explain(explainer, id, problems), nil
	}
	if node := explainer.View.LiveNode(given); node != nil {
		return r.withPaths(ctx, node, explainer.Node(node)), nil
	}
	if node := explainer.View.ListedNode(given); node != nil {
		return explainer.Node(node), nil
	}
	if why := r.judge.Explain(explainer, given, problems); why != nil {
		return why, nil
	}
	if name := strings.TrimPrefix(given, "volume/"); explainer.View.Scope.SeesOwners() &&
		explainer.View.Scope.SeesVolume(explainer.View, name) {
		if lost := volumes.WhereLost(explainer.View, name); lost != "" || volumes.Exists(explainer.View, name) {
			return explainer.Volume(name, lost, problems()), nil
		}
	}
	return nil, nil
}
