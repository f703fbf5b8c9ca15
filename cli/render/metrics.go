package render

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics writes the results for node_exporter's textfile collector.
type metrics struct {
	path     string // empty: disabled
	registry *prometheus.Registry
	renders  *prometheus.CounterVec
	failing  *prometheus.GaugeVec
	entries  *prometheus.GaugeVec
	good     *prometheus.GaugeVec
}

func newMetrics(path string) *metrics {
	m := &metrics{
		path: path, registry: prometheus.NewRegistry(),
		renders: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "muster_render_renders_total", Help: "Renders " +
			"of a file by result."}, []string{"file", "outcome"}),
		failing: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "muster_render_failing", Help: "Whether a file is " +
			"out of date with the feed."}, []string{"file"}),
		entries: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "muster_render_entries", Help: "Number of entries " +
			"from which the current file was rendered."}, []string{"file"}),
		good: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "muster_render_last_good_timestamp_seconds", Help: "When a file was last known to be up to date."}, []string{"file"}),
	}
	m.registry.MustRegister(m.renders, m.failing, m.entries, m.good)
	return m
}

// note records the result of a render.
func (m *metrics) note(o *output) {
	outcome, failing := "unchanged", 0.0
	switch e, ok := errors.AsType[*Error](o.problem); {
	case ok:
		outcome, failing = string(e.Kind), 1
	case o.problem != nil:
		outcome, failing = "failed", 1
	default:
		if o.written {
			outcome = "written"
		}
		m.good.WithLabelValues(o.Output).SetToCurrentTime()
	}
	m.renders.WithLabelValues(o.Output, outcome).Inc()
	m.failing.WithLabelValues(o.Output).Set(failing)
	m.entries.WithLabelValues(o.Output).Set(float64(o.file.Entries.total()))
}

func (m *metrics) write() error {
	if m.path == "" {
		return nil
	}
	if err := prometheus.WriteToTextfile(m.path, m.registry); err != nil {
		return cannotWrite(m.path, err)
	}
	return nil
}
