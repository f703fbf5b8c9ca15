package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/model"
)

// serverMetrics returns the metrics of high availability.
func serverMetrics(list func() []*model.Server) []metric {
	byServer := func(name, help string, holds func(*model.Server) bool) metric {
		return metric{name: name, help: help, kind: prometheus.GaugeValue, label: "server", read: func(e emit) {
			for _, s := range list() {
				e(map[bool]float64{true: 1}[holds(s)], s.Name)
			}
		}}
	}
	return []metric{
		byServer("muster_servers_current", "1 for each server that answers and has all changes, otherwise 0.",
			func(s *model.Server) bool { return s.Status == model.ServerCurrent }),
		byServer("muster_servers_leader", "1 for the leader, 0 for the other servers.",
			func(s *model.Server) bool { return s.Role == model.ServerLeader }),
		byServer("muster_servers_voting", "1 for each server that votes, otherwise 0.",
			func(s *model.Server) bool { return s.Votes }),
	}
}
