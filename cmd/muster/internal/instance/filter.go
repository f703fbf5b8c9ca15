package instance

import (
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

func newFilterFlags() *kit.FilterFlags[model.InstanceFilter] {
	type filter = model.InstanceFilter
	return &kit.FilterFlags[filter]{
		Criteria: []kit.Criterion[filter]{
			{
				Key: "status", Flag: "only instances with this `STATUS`; may be repeated",
				Words: output.Strings(model.InstanceStatuses()), Many: true,
				Add: func(f *filter, v string) { f.Status = append(f.Status, model.InstanceStatus(v)) },
			},
			{
				Key: "node", Flag: "only instances on this `NODE`, by id or uid",
				Add: func(f *filter, v string) { f.NodeID = &v },
			},
			{
				Key: "type", Flag: "only instances of this `TYPE`", Words: spec.InstanceTypes(),
				Add: func(f *filter, v string) { size := model.InstanceType(v); f.Type = &size },
			},
			{Key: "name", Flag: "only instances with this `NAME`", Add: func(f *filter, v string) { f.Name = &v }},
			{Key: "project", Flag: "only instances of this `PROJECT`", Add: func(f *filter, v string) { f.Project = &v }},
			kit.SeverityCriterion(func(f *filter) *[]model.Severity { return &f.Severity }),
		},
		Label: func(f *filter, labels model.Map) { f.Labels = labels },
	}
}
