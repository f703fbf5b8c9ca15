package restores

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// checkNotServing refuses to give up the lost replicas of apps, and lost volumes, while their node still serves, or while
// another node has an instance with those volumes. Call it before the mutation, because it asks other nodes.
func (r *Area) checkNotServing(ctx context.Context, owners []*model.App, volumeNames ...string) error {
	if err := base.RequireAllNodes(ctx); err != nil {
		return err
	}
	if err := checkNoTwin(r.View(), volumeNames); err != nil {
		return err
	}
	for _, n := range lostNodes(r.View(), owners, volumeNames) {
		sign := r.hosts.WhyStillServing(ctx, n)
		if sign == "" {
			continue
		}
		return refuseSecondCopy(
			fmt.Sprintf("node %s still serves without its agent: %s. Two instances would accept writes", n.ID, sign),
			"run systemctl restart muster-agent there, or switch that machine off and try again")
	}
	return ctx.Err()
}

// checkNoTwin refuses to replace a lost volume if it has a twin, because the twin has newer data than any backup that the
// server knows.
func checkNoTwin(v View, volumeNames []string) error {
	for _, name := range volumeNames {
		twin := findTwin(v, name)
		if twin == nil {
			continue
		}
		node := v.NodeByUID(twin.NodeUID).ID
		return refuseSecondCopy(
			fmt.Sprintf("instance %s on node %s has its own volume %s, which may be newer than the backups",
				twin.ID, node, name),
			"run muster node forget for the lost node, and muster volume accept --node "+string(node)+
				" for each lost volume, which continues with that data")
	}
	return nil
}

// findTwin returns an instance that a HEALTHY node has with its own copy of a lost volume, or nil. A server finds such an
// instance if it is restored from a backup that is older than an earlier recovery of that volume.
func findTwin(v View, volume string) *model.Instance {
	if volumes.WhereLost(v, volume) == "" {
		return nil
	}
	home := base.ValueOrZero(v.VolumeRecord(volume)).Home
	for i := range state.InstancesWith(v, volume) {
		n := v.NodeByUID(i.NodeUID)
		hasOwnCopy := n != nil && n.UID != home && n.Status == model.Healthy && n.HasVolume(volume)
		wasFound := i.Status == model.Unknown || i.RootVolume() == volume // only adoption gives a root a second instance
		if hasOwnCopy && wasFound {
			return i
		}
	}
	return nil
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
		uids[base.ValueOrZero(v.VolumeRecord(name)).Home] = true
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

// refuseSecondCopy returns the CONFLICT that the input field evenIfServing overrides.
func refuseSecondCopy(effect, avoid string) error {
	err := model.Errorf(model.Conflict, "nothing has changed, because %s. To avoid that, %s. To continue anyway, "+
		"give --acknowledge %s", effect, avoid, model.WarnAppStillServes)
	err.Field = model.EvenIfServingField
	return err.WithConsent(model.Consent{Input: map[string]any{err.Field: true}, Message: effect, Avoid: avoid})
}
