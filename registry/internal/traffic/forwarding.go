package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Forwarding returns what nodes forward for machines outside the cluster.
func (r *Area) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	if err := core.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	v := r.core.View()
	f, chosen := presentForwarding(v), core.StoredForwarding(v) != nil
	for n := range state.Where(v.LiveNodes(), network.FollowsDirectory) {
		if !chosen {
			f.Notice = "other machines reach private projects and further networks through the nodes; " +
				"stop that with muster cluster forwarding open, or keep it with muster cluster forwarding all"
		} else if problem := whyUnguarded(n, f.Mode); problem != "" {
			f.Notice = problem
		}
	}
	return f, nil
}

// presentForwarding returns a copy of the setting, or the one that a new cluster is going to get.
func presentForwarding(v View) *model.Forwarding {
	f := core.ForwardingOf(v)
	if core.AwaitsForwarding(v) {
		f.Mode = model.ForwardOpen
	}
	return &f
}

// whyUnguarded returns why a node does not apply a mode, or "".
func whyUnguarded(n *model.Node, mode model.ForwardingMode) string {
	missing := core.MissingFeature(n, []string{model.FeatureForwarding})
	if missing == "" || mode == model.ForwardAll || n.Labels[model.SimulatedLabel] == "true" {
		return ""
	}
	return fmt.Sprintf("node %s forwards everything, because %s", n.ID, missing)
}

// SetForwarding changes the setting. CONFLICT: a node could not apply the mode; NOT_FOUND: a router is no node.
func (r *Area) SetForwarding(
	ctx context.Context, in model.SetForwardingInput,
) (f *model.Forwarding, revision int64, err error) {
	if err := cmp.Or(core.RequireAllNodes(ctx), in.Validate()); err != nil {
		return nil, 0, err
	}
	revision, err = r.core.Mutate(ctx, func(v View, w *state.Writes) error {
		f = presentForwarding(v)
		if err := editForwarding(v, f, in); err != nil {
			return err
		}
		if old := core.StoredForwarding(v); old != nil && old.Mode == f.Mode && slices.Equal(old.Routers, f.Routers) {
			return nil
		}
		return core.WriteForwarding(w, f)
	})
	if err != nil {
		return nil, 0, err
	}
	return f, revision, nil
}

func editForwarding(v View, f *model.Forwarding, in model.SetForwardingInput) error {
	if in.Mode != nil {
		f.Mode = *in.Mode
		for n := range v.LiveNodes() {
			if problem := whyUnguarded(n, f.Mode); problem != "" {
				return model.Errorf(model.Conflict, "%s", problem)
			}
		}
	}
	if in.Routers == nil {
		return nil
	}
	f.Routers = []string{}
	for _, id := range in.Routers {
		n := v.LiveNode(id)
		if n == nil {
			return core.NodeNotFound(id)
		}
		f.Routers = append(f.Routers, string(n.ID))
	}
	slices.Sort(f.Routers)
	f.Routers = slices.Compact(f.Routers)
	return nil
}
