package node

import (
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

func newFilterFlags() *kit.FilterFlags[model.NodeFilter] {
	type filter = model.NodeFilter
	return &kit.FilterFlags[filter]{
		Criteria: []kit.Criterion[filter]{
			{
				Key: "status", Flag: "only nodes with this `STATUS`; may be repeated",
				Words: output.Strings(listedNodeStatuses()), Many: true,
				Add: func(f *filter, v string) { f.Status = append(f.Status, model.NodeStatus(v)) },
			},
			{Key: "role", Words: output.Strings(model.NodeRoles()), Add: func(f *filter, v string) {
				role := model.NodeRole(v)
				f.Role = &role
			}},
			{
				Key: "schedulable", Words: []string{"true", "false"},
				Add: func(f *filter, v string) { yes := v == "true"; f.Schedulable = &yes },
			},
			kit.SeverityCriterion(func(f *filter) *[]model.Severity { return &f.Severity }),
		},
		Label: func(f *filter, labels model.Map) { f.Labels = labels },
	}
}

// listedNodeStatuses returns the statuses of listed nodes.
func listedNodeStatuses() []model.NodeStatus {
	return []model.NodeStatus{model.Healthy, model.Unhealthy, model.Pruned}
}
