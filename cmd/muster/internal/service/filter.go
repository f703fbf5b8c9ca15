package service

import (
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

func newFilterFlags() *kit.FilterFlags[model.ServiceFilter] {
	type filter = model.ServiceFilter
	return &kit.FilterFlags[filter]{Criteria: []kit.Criterion[filter]{
		{
			Key: "status", Flag: "only services with this `STATUS`; may be repeated",
			Words: output.Strings(model.ServiceStatuses()), Many: true,
			Add: func(f *filter, v string) { f.Status = append(f.Status, model.ServiceStatus(v)) },
		},
		{
			Key: "health", Flag: "only services with this `HEALTH`; may be repeated",
			Words: output.Strings(serviceHealths()), Many: true,
			Add: func(f *filter, v string) { f.Health = append(f.Health, model.ServiceHealth(v)) },
		},
		{Key: "name", Flag: "only services with this `NAME`", Add: func(f *filter, v string) { f.Name = &v }},
		{
			Key: "instance", Flag: "only services in this `INSTANCE`",
			Add: func(f *filter, v string) { f.InstanceID = new(model.InstanceID(v)) },
		},
		{
			Key: "node", Flag: "only services on this `NODE`, by id or uid",
			Add: func(f *filter, v string) { f.NodeID = &v },
		},
		{Key: "project", Flag: "only services of this `PROJECT`", Add: func(f *filter, v string) { f.Project = &v }},
		kit.SeverityCriterion(func(f *filter) *[]model.Severity { return &f.Severity }),
	}, Label: func(f *filter, labels model.Map) { f.Labels = labels }}
}

func serviceHealths() []model.ServiceHealth {
	return []model.ServiceHealth{model.HealthOK, model.HealthWarning, model.HealthBad, model.HealthUnknown}
}
