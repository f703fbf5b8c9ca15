package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
)

// hostCollector has the metrics of the ingress.
type hostCollector struct {
	registry                  *registry.Registry
	requests, latency, expiry *prometheus.Desc
}

func newHostCollector(r *registry.Registry) hostCollector {
	return hostCollector{
		registry: r,
		requests: countByCode("muster_app_requests_total", "Requests to the domains of an app, by class of status."),
		latency: histogramByApp("muster_app_request_duration_seconds",
			"Time until the header of the response, for requests to the domains of an app."),
		expiry: byHost("muster_host_certificate_expiry_timestamp_seconds",
			"Expiry of the certificate that a domain uses."),
	}
}

func countByCode(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"project", "app", "code"}, nil)
}

func histogramByApp(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"project", "app"}, nil)
}

func byHost(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"host"}, nil)
}

// Describe implements prometheus.Collector.
func (c hostCollector) Describe(out chan<- *prometheus.Desc) {
	out <- c.requests
	out <- c.latency
	out <- c.expiry
}

// Collect implements prometheus.Collector.
func (c hostCollector) Collect(out chan<- prometheus.Metric) {
	bounds := model.LatencyBounds()
	for a, counts := range c.registry.Hosts.RequestTotals() {
		for k, n := range counts.Statuses {
			out <- prometheus.MustNewConstMetric(c.requests, prometheus.CounterValue, float64(n),
				a.Project, a.Name, strconv.Itoa(k+1)+"xx")
		}
		var sum uint64
		buckets := map[float64]uint64{}
		for k, n := range counts.Latencies {
			sum += uint64(n)
			if k < len(bounds) {
				buckets[bounds[k]] = sum
			}
		}
		out <- prometheus.MustNewConstHistogram(c.latency, sum, counts.Seconds, buckets, a.Project, a.Name)
	}
	for name, end := range c.registry.Hosts.Expiries() {
		out <- prometheus.MustNewConstMetric(c.expiry, prometheus.GaugeValue, float64(end.Unix()), name)
	}
}
