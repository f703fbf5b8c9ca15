package metrics

import (
	"context"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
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

func counter(name, help string, read func() int64) metric {
	return metric{name: name, help: help, kind: prometheus.CounterValue, read: func(e emit) { e(float64(read())) }}
}

func gauge(name, help string, read func() int64) metric {
	return metric{name: name, help: help, kind: prometheus.GaugeValue, read: func(e emit) { e(float64(read())) }}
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
