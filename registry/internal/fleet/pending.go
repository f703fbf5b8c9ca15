package fleet

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/scheduler"
)

// PendingBecause returns why each node refuses a waiting instance now, in order of the nodes' ids and limited to
// `first` nodes in the caller's scope. It returns nil when the instance does not wait, and an empty list just before it
// is placed.
func (r *Area) PendingBecause(scope state.Scope, i *model.Instance, first *int) ([]*model.Refusal, error) {
	limit, err := model.PageInput{First: first}.Limit()
	if err != nil || i.Status != model.Pending {
		return nil, err
	}
	if state.IsPendingClone(i) {
		return []*model.Refusal{}, nil
	}
	v := r.ViewOf(scope)
	need := r.needBesideReplicas(v, i)
	ports := need.Refuse
	need.Refuse = func(n *model.Node) string {
		if ports != nil {
			if reason := ports(n); reason != "" {
				return reason
			}
		}
		if network.FreeAddressFor(r.network, v, n, i.AppPath, nil) == "" {
			return noAddress
		}
		return ""
	}
	out := []*model.Refusal{}
	for refusal := range scheduler.Refusals(need, r.CandidateNodes(v), r.Opts.Scheduler) {
		if out = append(out, &refusal); len(out) == limit {
			break
		}
	}
	return out, nil
}
