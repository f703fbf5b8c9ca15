package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fleet"
)

func (r *queryResolver) Instance(ctx context.Context, id string, orLatest *bool) (*model.Instance, error) {
	if err := model.CheckID("id", id); err != nil {
		return nil, err
	}
	if orLatest != nil && *orLatest {
		return r.registry.Seen(ctx).FindLatestInstance(id)
	}
	return r.registry.Seen(ctx).FindInstance(id)
}

func (r *queryResolver) Instances(
	ctx context.Context, filter *model.InstanceFilter, first *int, after *string, orderBy *model.Order,
) (*model.InstanceConnection, error) {
	return r.registry.Seen(ctx).Instances(filter, orderedPage(first, after, orderBy))
}

func (r *queryResolver) InstanceTypes(context.Context) ([]*model.InstanceTypeInfo, error) {
	return model.InstanceTypes(), nil
}

func (r *mutationResolver) ReportInstances(
	ctx context.Context, input model.ReportInstancesInput,
) (*generated.ReportInstancesPayload, error) {
	remove, revision, err := r.registry.NodeSync.ReportInstances(ctx, input)
	return &generated.ReportInstancesPayload{Remove: remove, Revision: revision}, err
}

func (r *mutationResolver) LaunchInstance(
	ctx context.Context, input model.LaunchInstanceInput,
) (*generated.LaunchInstancePayload, error) {
	outcome, err := r.registry.Fleet.Launch(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.LaunchInstancePayload{
		Instance:    outcome.Object,
		Created:     outcome.Created,
		Differences: pointers(outcome.Differences),
		Warnings:    r.registry.Fleet.LaunchWarnings(ctx, outcome.Object),
		Revision:    outcome.Revision,
	}, nil
}

func (r *mutationResolver) StartInstance(
	ctx context.Context, input generated.StartInstanceInput,
) (*generated.StartInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.StartInstance(ctx, model.InstanceID(input.ID))
	return &generated.StartInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) StopInstance(
	ctx context.Context, input generated.StopInstanceInput,
) (*generated.StopInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.StopInstance(ctx, model.InstanceID(input.ID))
	return &generated.StopInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) RestartInstance(
	ctx context.Context, input generated.RestartInstanceInput,
) (*generated.RestartInstancePayload, error) {
	restart := r.registry.Fleet.RestartInstance
	if value(input.Rescue) {
		restart = r.registry.Fleet.RescueInstance
	}
	instance, revision, err := restart(ctx, model.InstanceID(input.ID))
	return &generated.RestartInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) AdoptInstance(
	ctx context.Context, input generated.AdoptInstanceInput,
) (*generated.AdoptInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.AdoptInstance(ctx, model.InstanceID(input.ID))
	return &generated.AdoptInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) LabelInstance(
	ctx context.Context, input model.LabelInput,
) (*generated.LabelInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.LabelInstance(ctx, input)
	return &generated.LabelInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *instanceResolver) SettingsVersion(ctx context.Context, instance *model.Instance) (string, error) {
	return fleet.SettingsVersion(r.at(ctx).View(), instance), nil
}

func (r *mutationResolver) UpdateInstance(
	ctx context.Context, input model.UpdateInstanceInput,
) (*generated.UpdateInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.UpdateInstance(ctx, input)
	return &generated.UpdateInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) TerminateInstance(
	ctx context.Context, input generated.TerminateInstanceInput,
) (*generated.TerminateInstancePayload, error) {
	instance, revision, err := r.registry.Fleet.TerminateInstance(ctx, model.InstanceID(input.ID))
	return &generated.TerminateInstancePayload{Instance: instance, Revision: revision}, err
}

func (r *mutationResolver) TerminateInstances(
	ctx context.Context, input model.TerminateInstancesInput,
) (*model.TerminateInstancesPayload, error) {
	return r.registry.Fleet.TerminateInstances(ctx, input)
}

func (r *queryResolver) PlanInstanceTermination(
	ctx context.Context, input model.TerminateInstancesInput,
) (*model.InstancePlan, error) {
	return r.registry.Fleet.PlanTermination(ctx, input)
}

func (r *instanceResolver) PendingBecause(
	ctx context.Context, instance *model.Instance, first *int,
) ([]*model.Refusal, error) {
	return r.seen(ctx).PendingBecause(instance, first)
}

func (r *instanceResolver) Usage(ctx context.Context, instance *model.Instance) (*model.Usage, error) {
	return r.at(ctx).Heartbeats.InstanceUsage(instance), nil
}

// NodeID returns null while the instance is PENDING, and after its node was pruned or removed.
func (r *instanceResolver) NodeID(ctx context.Context, instance *model.Instance) (*string, error) {
	node, err := r.Node(ctx, instance)
	if node == nil {
		return nil, err
	}
	return new(string(node.ID)), nil
}

func (r *instanceResolver) Node(ctx context.Context, instance *model.Instance) (*model.Node, error) {
	if instance.NodeUID == "" {
		return nil, nil
	}
	return r.seen(ctx).Node(string(instance.NodeUID)), nil
}

func (r *instanceResolver) Changes(ctx context.Context, instance *model.Instance, first *int) ([]*model.Change, error) {
	return r.lastChanges(ctx, string(instance.ID), first)
}

func (r *instanceResolver) Project(ctx context.Context, instance *model.Instance) (string, error) {
	return r.at(ctx).Seen(ctx).ProjectOfInstance(instance), nil
}
