package metrics

import (
	"context"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/internal/agentclient"
	"github.com/muster-cloud/muster/server/internal/authority"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/registry"
)

// Sources are the parts of a server that have metrics. Only Authority may be nil.
type Sources struct {
	Registry   *registry.Registry
	Hub        *watch.Hub
	Transport  *transport.Handler
	Feed       *registration.Feed
	Agents     *agentclient.Client
	Listener   *listener.Capped
	Authority  *authority.Authority
	Servers    func() []*model.Server
	Statements func() int64 // counts the SQL statements
}

// Handler serves the metrics of the server and of its process. It does not check the caller.
func Handler(s Sources) http.Handler {
	own := prometheus.NewRegistry()
	own.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		newCollector(s.metricList()),
		surveyCollector[model.AppStats]{s.Registry.Insight.AppStats, appMetrics},
		surveyCollector[*model.ServiceGroup]{s.Registry.Insight.AllServiceGroups, groupMetrics},
		newHostCollector(s.Registry),
	)
	return promhttp.HandlerFor(own, promhttp.HandlerOpts{Registry: own})
}

// metricList returns all metrics of muster, except those of apps.
func (s Sources) metricList() []metric {
	return slices.Concat(
		s.ownMetrics(), feedMetrics(s.Feed), serverMetrics(s.Servers), authorityMetrics(s.Authority),
		checkMetrics(s.Registry.ExternalResults),
	)
}

func (s Sources) ownMetrics() []metric {
	stats, follow, serve := s.Registry.Stats, s.Hub.Stats, s.Transport.Stats
	return []metric{
		counter("muster_registry_commits_total", "Database transactions.", func() int64 { return stats().Commits }),
		counter("muster_registry_mutations_total", "Mutations, refused ones included.", func() int64 { return stats().Calls }),
		counter("muster_registry_splits_total", "Batches whose changes were committed individually after a failure.", func() int64 { return stats().Splits }),
		counter("muster_registry_failures_total", "Failed commits.", func() int64 { return stats().Failures }),
		counter("muster_registry_reloads_total", "Reloads of the state from the database.", func() int64 { return stats().Reloads }),
		counter("muster_registry_reports_ignored_total", "Invalid parts of agents' reports that were ignored.", func() int64 { return stats().Ignored }),
		gauge("muster_registry_mutations_waiting", "Mutations waiting for their commit.", func() int64 { return int64(stats().Queued) }),
		gauge("muster_registry_revision", "Latest revision.", func() int64 { return s.Registry.Insight.ServerInfo().Revision }),
		byStatus("muster_registry_nodes", "Nodes.", func() []*model.StatusCount { return s.Registry.ClusterHealth().Nodes }),
		byStatus("muster_registry_instances", "Instances.", func() []*model.StatusCount { return s.Registry.ClusterHealth().Instances }),
		{
			name: "muster_registry_node_conditions", help: "Active conditions of nodes, by code.", kind: prometheus.GaugeValue, label: "code",
			read: s.nodeConditions,
		},
		{
			name: "muster_registry_conditions", help: "Active conditions of the cluster, by name.", kind: prometheus.GaugeValue, label: "name",
			read: s.clusterConditions,
		},
		{
			name:  "muster_problems",
			help:  "Open problems, as `muster why` lists them. The severity is WARNING, CRITICAL or NOTICE.",
			kind:  prometheus.GaugeValue,
			label: "code, kind, subject, severity",
			read:  s.countProblems,
		},
		gauge("muster_server_disk_free_bytes", "Free space on the disk of the data directory, in bytes.", func() int64 { return s.Registry.Insight.Disk().Free }),
		gauge("muster_server_disk_size_bytes", "Size of the disk of the data directory, in bytes.", func() int64 { return s.Registry.Insight.Disk().Size }),
		counter("muster_store_statements_total", "SQL statements.", s.Statements),
		counter("muster_watch_published_total", "Changes published to subscriptions.", func() int64 { return follow().Published }),
		counter("muster_watch_log_reads_total", "Reads of the change log for subscriptions that catch up.", func() int64 { return follow().LogReads }),
		counter("muster_transport_operations_total", "Queries and mutations executed.", func() int64 { return serve().Operations }),
		counter("muster_transport_executions_total", "Events resolved for subscriptions. Subscriptions with the same query share a result.", func() int64 { return serve().Executions }),
		counter("muster_transport_deliveries_total", "Events written to clients.", func() int64 { return serve().Deliveries }),
		bySource("muster_transport_served_total", "Events delivered to subscriptions, by source.", serve),
		counter("muster_transport_refused_total", "Requests refused because of a limit.", func() int64 { return serve().Refused }),
		counter("muster_transport_stalled_total", "Connections closed because the client stopped reading.", func() int64 { return serve().Stalled }),
		counter("muster_transport_internal_total", "Internal errors.", func() int64 { return serve().Internal }),
		gauge("muster_transport_connections", "Open WebSockets and event streams.",
			func() int64 { return serve().Connections }),
		gauge("muster_transport_large_bodies", "Requests in progress above the usual size limit, such as agents' reports.", func() int64 { return serve().LargeBodies }),
		gauge("muster_transport_streams", "Active subscriptions.", func() int64 { return serve().Streams }),
		counter("muster_server_nudges_total", "Notifications of new work (nudges) delivered to agents.",
			func() int64 { return s.Agents.SentNudges() + s.Registry.AgentCalls.SocketNudges.Load() }),
		counter("muster_server_nudges_failed_total",
			"Failed notifications of agents. The next heartbeat delivers the same information.", s.Agents.FailedNudges),
		gauge("muster_server_connections", "Open connections.", s.Listener.Connections),
		counter("muster_server_connections_refused_total", "Connections refused because of the limit.",
			s.Listener.Refused),
	}
}

func (s Sources) countProblems(e emit) {
	counts := map[[4]string]int{}
	for _, p := range s.Registry.Insight.Problems(context.Background(), 0) {
		counts[[...]string{p.Code, string(p.Kind), p.Subject, p.Status()}]++
	}
	for labels, n := range counts {
		e(float64(n), labels[:]...)
	}
}

// nodeConditions counts the conditions of nodes by code.
func (s Sources) nodeConditions(e emit) {
	counts := map[string]int{}
	for _, c := range s.Registry.ClusterHealth().NodeConditions {
		counts[c.Code]++
	}
	for code, n := range counts {
		e(float64(n), code)
	}
}

func (s Sources) clusterConditions(e emit) {
	for _, c := range s.Registry.ClusterHealth().Conditions {
		e(1, string(c.Name))
	}
}

func byStatus(name, help string, read func() []*model.StatusCount) metric {
	return metric{name: name, help: help, kind: prometheus.GaugeValue, label: "status", read: func(e emit) {
		for _, c := range read() {
			e(float64(c.Count), c.Status)
		}
	}}
}

// bySource returns a counter of delivered events by source: executed for a change from memory (ring) or from the change
// log, or reused from the cache.
func bySource(name, help string, read func() transport.Stats) metric {
	return metric{name: name, help: help, kind: prometheus.CounterValue, label: "source", read: func(e emit) {
		stats := read()
		e(float64(stats.FromCache), "cache")
		e(float64(stats.FromRing), "ring")
		e(float64(stats.FromLog), "log")
	}}
}

// authorityMetrics returns none for nil, which is the authority of a server without TLS.
func authorityMetrics(a *authority.Authority) []metric {
	if a == nil {
		return nil
	}
	return []metric{gauge("muster_server_ca_expiry_timestamp_seconds",
		"Time at which the cluster's certificate authority expires. Absent without TLS.",
		func() int64 { return a.Current().NotAfter().Unix() })}
}
