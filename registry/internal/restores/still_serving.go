package restores

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// checkNotServing refuses to give up the lost replicas of apps, and lost volumes, while their node still serves. Call
// it before the mutation, because it asks other nodes.
func (r *Area) checkNotServing(ctx context.Context, owners []*model.App, volumeNames ...string) error {
	if err := core.RequireAllNodes(ctx); err != nil {
		return err
	}
	for _, n := range lostNodes(r.View(), owners, volumeNames) {
		sign := hosts.WhyStillServing(ctx, r.hosts, n)
		if sign == "" {
			continue
		}
		err := model.Errorf(model.Conflict, "nothing has changed, because node %s still serves without its agent: "+
			"%s. Two instances would accept writes. Run systemctl restart muster-agent there, or switch that machine "+
			"off and try again. To continue anyway, give --acknowledge %s", n.ID, sign, model.WarnAppStillServes)
		err.Field = model.EvenIfServingField
		return err
	}
	return ctx.Err()
}

// lostNodes returns the nodes that are not HEALTHY, and have replicas of the apps or some of the volumes.
func lostNodes(v View, owners []*model.App, volumeNames []string) (nodes []*model.Node) {
	uids := map[model.NodeUID]bool{}
	for _, s := range lostReplicas(v, nil, owners...) {
		uids[state.NodeOf(v.AnyInstance(s.InstanceID))] = true
	}
	for _, name := range volumeNames {
		if volumes.WhereLost(v, name) == "" {
			continue
		}
		uids[core.ValueOrZero(v.VolumeRecord(name)).Home] = true
		for _, n := range volumes.HoldingNodes(v, name) {
			uids[n.UID] = true
		}
	}
	for _, uid := range slices.Sorted(maps.Keys(uids)) {
		if n := v.NodeByUID(uid); n != nil && n.Status != model.Healthy {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// checkRestore refuses invalid input, and the replacement of a volume whose lost node still serves.
func (r *Area) checkRestore(ctx context.Context, in *model.RestoreVolumeInput) error {
	if err := in.Validate(); err != nil {
		return err
	}
	if err := volumes.CheckNotTemporary(r.View(), "as", in.As); err != nil || in.EvenIfServing {
		return err
	}
	return r.checkNotServing(ctx, nil, cmp.Or(in.As, in.Name))
}

// checkImport is checkRestore for an import.
func (r *Area) checkImport(ctx context.Context, in *model.ImportVolumeInput) error {
	if err := model.CheckName("name", in.Name); err != nil || in.EvenIfServing {
		return err
	}
	return r.checkNotServing(ctx, nil, in.Name)
}
