package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/network"
)

// Forwarding returns what nodes forward for machines outside the cluster.
func (r *Area) Forwarding(ctx context.Context) (*model.Forwarding, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	v := r.core.View()
	f := presentForwarding(v)
	for n := range state.Where(v.LiveNodes(), network.FollowsDirectory) {
		f.Notice = cmp.Or(whyUnguarded(n, f.Mode), f.Notice)
	}
	return f, nil
}

// ForwardingSymptoms returns the problem of a cluster whose nodes forward everything although nobody has chosen that,
// or a notice for a mode OPEN that nobody may have chosen. muster cannot narrow the mode by itself, because a load
// balancer may depend on it.
func ForwardingSymptoms(v View) []state.Symptom {
	stored := base.ValueOrZero(base.StoredForwarding(v))
	isOpen := stored.Mode == model.ForwardOpen && !stored.IsModeChosen
	if !isOpen && !base.InheritsForwarding(v) {
		return nil
	}
	if base.Count(state.Where(v.LiveNodes(), canGuard)) == 0 {
		return nil
	}
	mode := "all"
	summary := "machines outside the cluster can reach every instance, also in private projects"
	cause := "the forwarding mode is all, and no ADMIN has chosen a mode yet"
	if isOpen {
		mode = "open"
		summary = "machines outside the cluster can reach every instance that is not in a private project"
		cause = "the forwarding mode is open, which was the default of an earlier version, and no ADMIN has confirmed it"
	}
	return []state.Symptom{{
		Code:     problemcode.ForwardingNotChosen,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Notice:   isOpen,
		Summary:  summary,
		Because:  []string{cause},
		Remedies: []model.Remedy{{
			Title: "Forward only what is published",
			Text: "admit each load balancer that connects to instances with muster project allow PROJECT NETWORK, " +
				"and then shut other machines out: %s",
			Command: "muster cluster forwarding published",
		}, {
			Title:   "Keep the mode",
			Text:    "or keep the mode: %s",
			Command: "muster cluster forwarding " + mode,
		}},
	}}
}

// canGuard reports whether the agent of a node applies the forwarding mode.
func canGuard(n *model.Node) bool { return slices.Contains(n.Features, model.FeatureForwarding) }

// presentForwarding returns a copy of the setting, or the one that a new cluster is going to get.
func presentForwarding(v View) *model.Forwarding {
	f := base.ForwardingOf(v)
	if base.AwaitsForwarding(v) {
		f.Mode = model.ForwardPublished
	}
	return &f
}

// whyUnguarded returns why a node does not apply a mode, or "".
func whyUnguarded(n *model.Node, mode model.ForwardingMode) string {
	missing := base.MissingFeature(n, []string{model.FeatureForwarding})
	if missing == "" || mode == model.ForwardAll {
		return ""
	}
	return fmt.Sprintf("node %s forwards everything, because %s", n.ID, missing)
}

// SetForwarding changes the setting. CONFLICT: a node could not apply the mode; NOT_FOUND: a router is no node.
func (r *Area) SetForwarding(ctx context.Context, in model.SetForwardingInput) (*model.Forwarding, int64, error) {
	if err := cmp.Or(base.RequireAllNodes(ctx), in.Validate()); err != nil {
		return nil, 0, err
	}
	return r.core.MutateObject(ctx, func(v View, w *state.Writes) (*model.Forwarding, error) {
		f := presentForwarding(v)
		if err := editForwarding(v, f, in); err != nil {
			return nil, err
		}
		next := &base.ForwardingSetting{
			Forwarding:      *f,
			IsModeInherited: in.Mode == nil && base.InheritsForwarding(v),
			IsModeChosen:    in.Mode != nil || base.ValueOrZero(base.StoredForwarding(v)).IsModeChosen,
		}
		if base.SameJSON(base.StoredForwarding(v), next) {
			return f, nil
		}
		return f, base.WriteForwarding(w, next)
	})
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
			return base.NodeNotFound(id)
		}
		f.Routers = append(f.Routers, string(n.ID))
	}
	slices.Sort(f.Routers)
	f.Routers = slices.Compact(f.Routers)
	return nil
}
