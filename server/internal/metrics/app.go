package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/model"
)

func appMetrics(apps []model.AppStats) []metric {
	type stats = model.AppStats
	measured := slices.DeleteFunc(slices.Clone(apps), func(s stats) bool { return s.Usage == nil })
	return []metric{
		{
			name:  "muster_app_state",
			help:  "1 for the present state of an app, as muster why names it.",
			kind:  prometheus.GaugeValue,
			label: "project, app, state, severity",
			read: func(e emit) {
				for _, s := range apps {
					e(1, s.App.Project, s.App.Name, s.State, string(s.Severity))
				}
			},
		},
		byApp("muster_app_replicas", "Replicas that should run; 0 if stopped or completed.", apps, wantedReplicas),
		byApp("muster_app_replicas_ready", "Replicas that are healthy and get requests.",
			apps, func(s stats) int { return s.App.ReadyReplicas }),
		byApp("muster_app_replicas_waiting", "Replicas that no node can take.",
			apps, func(s stats) int { return s.App.WaitingReplicas }),
		byApp("muster_app_release", "Number of the last release whose rollout completed.",
			apps, func(s stats) int { return s.App.CurrentRelease }),
		byApp("muster_app_restarts", "Restarts of the present replicas.",
			apps, func(s stats) int { return s.Restarts }),
		byApp("muster_app_cpu_cores", "CPU usage of all replicas, in cores.",
			measured, func(s stats) float64 { return s.Usage.CPUPercent / 100 }),
		byApp("muster_app_memory_bytes", "Memory usage of all replicas, without the page cache.",
			measured, func(s stats) int { return s.Usage.MemoryMB << 20 }),
		byApp("muster_app_memory_limit_ratio", "Highest share of its memory limit that a replica uses.",
			measured, func(s stats) float64 { return s.MemoryShare }),
	}
}

func wantedReplicas(s model.AppStats) int {
	if s.App.Desired != model.WantRunning || s.App.HasCompleted() {
		return 0
	}
	return s.App.Replicas
}

func byApp[N int | float64](name, help string, apps []model.AppStats, value func(model.AppStats) N) metric {
	return metric{name: name, help: help, kind: prometheus.GaugeValue, label: "project, app", read: func(e emit) {
		for _, s := range apps {
			e(float64(value(s)), s.App.Project, s.App.Name)
		}
	}}
}
