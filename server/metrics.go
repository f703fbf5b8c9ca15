package server

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/authority"
)

// emit receives a value of a metric, and the values of its labels.
type emit func(value float64, label ...string)

// metric is a metric that is read at each scrape.
type metric struct {
	name, help string
	kind       prometheus.ValueType
	label      string // names, separated by ", "; empty: no label
	read       func(emit)
}

// metrics serves the metrics of the server and of its process.
func (t *leaderTerm) metrics() http.Handler {
	own := prometheus.NewRegistry()
	own.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		newCollector(t.metricList()),
		surveyCollector[model.AppStats]{t.registry.Insight.AppStats, appMetrics},
		surveyCollector[*model.ServiceGroup]{t.registry.Insight.AllServiceGroups, groupMetrics},
		newHostCollector(t.registry),
	)
	all := promhttp.HandlerFor(own, promhttp.HandlerOpts{Registry: own})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := wholeCluster(model.PrincipalOf(r.Context())); err != nil {
			refuseCaller(w, err)
			return
		}
		all.ServeHTTP(w, r)
	})
}

// metricList returns all metrics of muster, except those of apps.
func (t *leaderTerm) metricList() []metric {
	return slices.Concat(
		t.ownMetrics(), feedMetrics(t.discovery.Feed()), t.members.metrics(), authorityMetrics(t.authority),
		checkMetrics(t.registry.ExternalResults),
	)
}

func (t *leaderTerm) ownMetrics() []metric {
	stats, follow, serve := t.registry.Stats, t.hub.Stats, t.transport.Stats
	return []metric{
		counter("muster_registry_commits_total", "Database transactions.", func() int64 { return stats().Commits }),
		counter("muster_registry_mutations_total", "Mutations, refused ones included.", func() int64 { return stats().Calls }),
		counter("muster_registry_splits_total", "Batches whose changes were committed individually after a failure.", func() int64 { return stats().Splits }),
		counter("muster_registry_failures_total", "Failed commits.", func() int64 { return stats().Failures }),
		counter("muster_registry_reloads_total", "Reloads of the state from the database.", func() int64 { return stats().Reloads }),
		counter("muster_registry_reports_ignored_total", "Invalid parts of agents' reports that were ignored.", func() int64 { return stats().Ignored }),
		gauge("muster_registry_mutations_waiting", "Mutations waiting for their commit.", func() int64 { return int64(stats().Queued) }),
		gauge("muster_registry_revision", "Latest revision.", func() int64 { return t.registry.Insight.ServerInfo().Revision }),
		byStatus("muster_registry_nodes", "Nodes.", func() []*model.StatusCount { return t.registry.ClusterHealth().Nodes }),
		byStatus("muster_registry_instances", "Instances.", func() []*model.StatusCount { return t.registry.ClusterHealth().Instances }),
		{
			name: "muster_registry_node_conditions", help: "Active conditions of nodes, by code.", kind: prometheus.GaugeValue, label: "code",
			read: t.nodeConditions,
		},
		{
			name: "muster_registry_conditions", help: "Active conditions of the cluster, by name.", kind: prometheus.GaugeValue, label: "name",
			read: t.clusterConditions,
		},
		{
			name:  "muster_problems",
			help:  "Open problems, as `muster why` lists them. The severity is WARNING, CRITICAL or NOTICE.",
			kind:  prometheus.GaugeValue,
			label: "code, kind, subject, severity",
			read:  t.countProblems,
		},
		gauge("muster_server_disk_free_bytes", "Free space on the disk of the data directory, in bytes.", func() int64 { return t.registry.Insight.Disk().Free }),
		gauge("muster_server_disk_size_bytes", "Size of the disk of the data directory, in bytes.", func() int64 { return t.registry.Insight.Disk().Size }),
		counter("muster_store_statements_total", "SQL statements.", t.store.Statements),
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
			func() int64 { return t.agents.sent.Load() + t.registry.AgentCalls.SocketNudges.Load() }),
		counter("muster_server_nudges_failed_total",
			"Failed notifications of agents. The next heartbeat delivers the same information.", t.agents.failed.Load),
		gauge("muster_server_connections", "Open connections.", t.listener.Connections),
		counter("muster_server_connections_refused_total", "Connections refused because of the limit.",
			t.listener.Refused),
	}
}

func (t *leaderTerm) countProblems(e emit) {
	counts := map[[4]string]int{}
	for _, p := range t.registry.Insight.Problems(context.Background(), 0) {
		counts[[...]string{p.Code, string(p.Kind), p.Subject, p.Status()}]++
	}
	for labels, n := range counts {
		e(float64(n), labels[:]...)
	}
}

// nodeConditions counts the conditions of nodes by code.
func (t *leaderTerm) nodeConditions(e emit) {
	counts := map[string]int{}
	for _, c := range t.registry.ClusterHealth().NodeConditions {
		counts[c.Code]++
	}
	for code, n := range counts {
		e(float64(n), code)
	}
}

func (t *leaderTerm) clusterConditions(e emit) {
	for _, c := range t.registry.ClusterHealth().Conditions {
		e(1, string(c.Name))
	}
}

func counter(name, help string, read func() int64) metric {
	return metric{name: name, help: help, kind: prometheus.CounterValue, read: func(e emit) { e(float64(read())) }}
}

func gauge(name, help string, read func() int64) metric {
	return metric{name: name, help: help, kind: prometheus.GaugeValue, read: func(e emit) { e(float64(read())) }}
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
		s := read()
		e(float64(s.FromCache), "cache")
		e(float64(s.FromRing), "ring")
		e(float64(s.FromLog), "log")
	}}
}

// collector reads its metrics at each scrape.
type collector struct {
	metrics []metric
	descs   []*prometheus.Desc
}

func newCollector(metrics []metric) *collector {
	c := &collector{metrics: metrics}
	for _, m := range metrics {
		var labels []string
		if m.label != "" {
			labels = strings.Split(m.label, ", ")
		}
		c.descs = append(c.descs, prometheus.NewDesc(m.name, m.help, labels, nil))
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range c.descs {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	for i, m := range c.metrics {
		m.read(func(value float64, label ...string) {
			out <- prometheus.MustNewConstMetric(c.descs[i], m.kind, value, label...)
		})
	}
}

// surveyCollector judges all objects of a kind once for each scrape, and derives several metrics from the result.
type surveyCollector[T any] struct {
	survey  func(context.Context) []T
	metrics func([]T) []metric
}

// Describe implements prometheus.Collector.
func (c surveyCollector[T]) Describe(out chan<- *prometheus.Desc) {
	newCollector(c.metrics(nil)).Describe(out)
}

// Collect implements prometheus.Collector.
func (c surveyCollector[T]) Collect(out chan<- prometheus.Metric) {
	newCollector(c.metrics(c.survey(context.Background()))).Collect(out)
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
