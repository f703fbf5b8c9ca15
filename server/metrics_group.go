package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/model"
)

// groupCollector judges all groups of services once for each scrape.
type groupCollector struct {
	read func(context.Context) []*model.ServiceGroup
}

// Describe implements prometheus.Collector.
func (c groupCollector) Describe(out chan<- *prometheus.Desc) {
	newCollector(groupMetrics(nil)).Describe(out)
}

// Collect implements prometheus.Collector.
func (c groupCollector) Collect(out chan<- prometheus.Metric) {
	newCollector(groupMetrics(c.read(context.Background()))).Collect(out)
}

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
