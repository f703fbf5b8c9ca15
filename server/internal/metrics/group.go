package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/model"
)

func groupMetrics(groups []*model.ServiceGroup) []metric {
	return []metric{
		{
			name:  "muster_service_group_severity",
			help:  "1 for the present severity of an app, or of the other services that share a name.",
			kind:  prometheus.GaugeValue,
			label: "kind, project, name, severity",
			read: func(e emit) {
				for _, group := range groups {
					e(1, string(group.Kind), group.Project, group.Name, string(group.Severity))
				}
			},
		},
		{
			name:  "muster_service_group_services",
			help:  "Services of such a group by severity; UNCHECKED for external ones without a check.",
			kind:  prometheus.GaugeValue,
			label: "kind, project, name, severity",
			read: func(e emit) {
				for _, group := range groups {
					emitCounts(e, group)
				}
			},
		},
	}
}

func emitCounts(e emit, group *model.ServiceGroup) {
	for severity, count := range map[model.Severity]int{
		model.SeverityOK:       group.Counts.OK,
		model.SeverityIdle:     group.Counts.Idle,
		model.SeverityBusy:     group.Counts.Busy,
		model.SeverityWarning:  group.Counts.Warning,
		model.SeverityCritical: group.Counts.Critical,
		"UNCHECKED":            group.Counts.Unchecked,
	} {
		e(float64(count), string(group.Kind), group.Project, group.Name, string(severity))
	}
}
