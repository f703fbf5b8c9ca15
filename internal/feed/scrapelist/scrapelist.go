// Package scrapelist writes entries of the discovery feed as targets of Prometheus. It needs no NATS.
package scrapelist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Annotations that are common among users of Prometheus.
const (
	annotationScrape = "prometheus.io/scrape"
	annotationPath   = "prometheus.io/path"
	annotationScheme = "prometheus.io/scheme"
	labelHealth      = "muster_health"
)

// placed is a target with its parsed address. Parsing it in each comparison would dominate the run time.
type placed struct {
	Target
	addr netip.Addr
}

// prometheusLabel matches keys of annotations that are valid labels.
var prometheusLabel = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_]*$`)

// Target is an entry that may become a target of Prometheus.
type Target struct {
	*model.Registration
	Health string // value of the label muster_health; "": no label
}

// targetGroup contains targets with equal labels, in the format of Prometheus.
type targetGroup struct {
	Labels  map[string]string `json:"labels"`
	Targets []string          `json:"targets"`
}

// Format returns the targets that Prometheus should scrape, as registration.Prometheus documents.
func Format(targets []Target) ([]byte, error) {
	scraped := make([]placed, 0, len(targets))
	for _, t := range targets {
		if IsScraped(t.Registration) {
			addr, _ := netip.ParseAddr(t.Address)
			scraped = append(scraped, placed{t, addr})
		}
	}
	slices.SortFunc(scraped,
		func(a, b placed) int { return cmp.Or(a.addr.Compare(b.addr), cmp.Compare(*a.Port, *b.Port)) })
	groups := map[string]*targetGroup{} // by labels as JSON, whose keys are sorted
	for _, t := range scraped {
		labels := labelsOf(t.Target)
		key, err := json.Marshal(labels)
		if err != nil {
			return nil, err
		}
		g := groups[string(key)]
		if g == nil {
			g = &targetGroup{Labels: labels}
			groups[string(key)] = g
		}
		target := net.JoinHostPort(t.Address, strconv.Itoa(*t.Port))
		if n := len(g.Targets); n == 0 || g.Targets[n-1] != target {
			g.Targets = append(g.Targets, target)
		}
	}
	return writeGroups(groups)
}

func writeGroups(groups map[string]*targetGroup) ([]byte, error) {
	if len(groups) == 0 {
		return []byte("[]\n"), nil
	}
	var out bytes.Buffer
	separator := "[\n"
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		line, err := json.Marshal(groups[key])
		if err != nil {
			return nil, err
		}
		out.WriteString(separator)
		out.Write(line)
		separator = ",\n"
	}
	out.WriteString("\n]\n")
	return out.Bytes(), nil
}

// IsScraped reports whether an entry is a target.
func IsScraped(r *model.Registration) bool {
	said, is := r.Annotations[annotationScrape]
	if r.Port == nil {
		return false
	}
	if r.Service == "prometheus" || r.Protocol == Protocol {
		return !is || said == "true"
	}
	return said == "true"
}

// labelsOf returns the labels of a target. It sets cluster, service and protocol last, so that annotations cannot
// replace them.
func labelsOf(t Target) map[string]string {
	labels := make(map[string]string, len(t.Annotations)+3)
	for k, v := range t.Annotations {
		switch {
		case v == "":
		case k == annotationPath:
			labels["__metrics_path__"] = v
		case k == annotationScheme:
			labels["__scheme__"] = v
		case prometheusLabel.MatchString(k) && !strings.HasPrefix(k, "__") && k != labelHealth:
			labels[k] = v
		}
	}
	labels["cluster"], labels["service"], labels["protocol"] = t.Cluster, t.Service, t.Protocol
	if t.Health != "" {
		labels[labelHealth] = t.Health
	}
	return labels
}
