package registration_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// scrapeTarget describes an entry of the cluster prod.
type scrapeTarget struct {
	Service     string
	Protocol    string // "": http
	Address     string
	Port        int    // 0: none
	Scrape      string // the annotation prometheus.io/scrape; "": none
	Annotations model.Map
	IsUnhealthy bool
}

func toTargets(all []scrapeTarget) (targets []registration.Target) {
	for _, s := range all {
		entry := entryWithoutTTL(s.Service)
		entry.Protocol, entry.Address, entry.Port = cmp.Or(s.Protocol, "http"), s.Address, nil
		if s.Port != 0 {
			entry.Port = &s.Port
		}
		entry.Annotations = model.Map{}
		maps.Copy(entry.Annotations, s.Annotations)
		if s.Scrape != "" {
			entry.Annotations["prometheus.io/scrape"] = s.Scrape
		}
		target := registration.Target{Registration: entry}
		if s.IsUnhealthy {
			target.Health = "UNHEALTHY"
		}
		targets = append(targets, target)
	}
	return targets
}

// Prometheus writes the JSON of Prometheus's service discovery. It lists the entries that ask to be scraped, in one
// group for each set of labels.
func TestPrometheus_ListsTheEntriesToScrape(t *testing.T) {
	for _, test := range []struct {
		name    string
		entries []scrapeTarget
		want    string
	}{
		{name: "no entries", want: "[]\n"},
		{
			name: "the annotation must be exactly true",
			entries: []scrapeTarget{
				{Service: "web", Address: "10.0.0.1", Port: 80},
				{Service: "web", Address: "10.0.0.2", Port: 80, Scrape: "True"},
				{Service: "web", Address: "10.0.0.3", Port: 80, Scrape: "false"},
			},
			want: "[]\n",
		},
		{
			name: "an entry without a port is left out",
			entries: []scrapeTarget{
				{Service: "web", Address: "10.0.0.1", Scrape: "true"},
				{Service: "prometheus", Address: "10.0.0.1"},
			},
			want: "[]\n",
		},
		{
			name:    "one entry",
			entries: []scrapeTarget{{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true"}},
			want: `[
{"labels":{"cluster":"prod","protocol":"http","service":"web"},"targets":["10.0.0.1:80"]}
]
`,
		},
		{
			name: "a service or protocol named prometheus needs no annotation",
			entries: []scrapeTarget{
				{Service: "prometheus", Address: "10.0.0.1", Port: 9090},
				{Service: "prometheus", Address: "10.0.0.2", Port: 9090, Scrape: "no"},
				{Service: "prometheus2", Address: "10.0.0.1", Port: 80},
				{Service: "node", Protocol: "prometheus", Address: "10.0.0.1", Port: 9100},
			},
			want: `[
{"labels":{"cluster":"prod","protocol":"http","service":"prometheus"},"targets":["10.0.0.1:9090"]},
{"labels":{"cluster":"prod","protocol":"prometheus","service":"node"},"targets":["10.0.0.1:9100"]}
]
`,
		},
		{
			name: "addresses are sorted as numbers, and IPv6 is in brackets",
			entries: []scrapeTarget{
				{Service: "web", Address: "2001:db8::5", Port: 80, Scrape: "true"},
				{Service: "web", Address: "10.0.0.10", Port: 80, Scrape: "true"},
				{Service: "web", Address: "10.0.0.9", Port: 8080, Scrape: "true"},
				{Service: "web", Address: "10.0.0.9", Port: 80, Scrape: "true"},
			},
			want: `[
{"labels":{"cluster":"prod","protocol":"http","service":"web"},"targets":["10.0.0.9:80","10.0.0.9:8080","10.0.0.10:80","[2001:db8::5]:80"]}
]
`,
		},
		{
			name: "each set of labels has a group",
			entries: []scrapeTarget{
				{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true", Annotations: model.Map{"version": "1"}},
				{Service: "web", Address: "10.0.0.2", Port: 80, Scrape: "true", Annotations: model.Map{"version": "2"}},
				{Service: "web", Address: "10.0.0.3", Port: 80, Scrape: "true", Annotations: model.Map{"version": "1"}},
			},
			want: `[
{"labels":{"cluster":"prod","protocol":"http","service":"web","version":"1"},"targets":["10.0.0.1:80","10.0.0.3:80"]},
{"labels":{"cluster":"prod","protocol":"http","service":"web","version":"2"},"targets":["10.0.0.2:80"]}
]
`,
		},
		{
			name: "an annotation becomes a label unless it is reserved, invalid or empty",
			entries: []scrapeTarget{{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true", Annotations: model.Map{
				"_a": "1", "quote": `"<&>`, "unicode": "grüße",
				"cluster": "x", "service": "x", "protocol": "x", "muster_health": "x", "__address__": "x", // reserved
				"a-b": "x", "1a": "x", "a.b": "x", // invalid names
				"empty": "",
			}}},
			want: `[
{"labels":{"_a":"1","cluster":"prod","protocol":"http","quote":"\"\u003c\u0026\u003e","service":"web","unicode":"grüße"},"targets":["10.0.0.1:80"]}
]
`,
		},
		{
			name: "annotations set the path and the scheme",
			entries: []scrapeTarget{{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true", Annotations: model.Map{
				"prometheus.io/path":   "/m",
				"prometheus.io/scheme": "https",
			}}},
			want: `[
{"labels":{"__metrics_path__":"/m","__scheme__":"https","cluster":"prod","protocol":"http","service":"web"},"targets":["10.0.0.1:80"]}
]
`,
		},
		{
			name: "health becomes a label",
			entries: []scrapeTarget{
				{Service: "web", Address: "10.0.0.2", Port: 80, Scrape: "true", IsUnhealthy: true},
				{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true"},
			},
			want: `[
{"labels":{"cluster":"prod","muster_health":"UNHEALTHY","protocol":"http","service":"web"},"targets":["10.0.0.2:80"]},
{"labels":{"cluster":"prod","protocol":"http","service":"web"},"targets":["10.0.0.1:80"]}
]
`,
		},
		{
			name: "a duplicate is listed once",
			entries: []scrapeTarget{
				{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true"},
				{Service: "web", Address: "10.0.0.1", Port: 80, Scrape: "true"},
			},
			want: `[
{"labels":{"cluster":"prod","protocol":"http","service":"web"},"targets":["10.0.0.1:80"]}
]
`,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := registration.Prometheus(toTargets(test.entries))

			noError(t, err)
			wantEqual(t, "output", string(got), test.want)
			wantEqual(t, "is valid JSON", json.Valid(got), true)
		})
	}
}

// The targets of manyTargets are spread over each combination of these services and zones.
const (
	targetServices = 100
	targetZones    = 3
)

func manyTargets(count int) []registration.Target {
	var all []scrapeTarget
	for i := range count {
		all = append(all, scrapeTarget{
			Service:     fmt.Sprint("s", i%targetServices),
			Address:     numberedAddress(i),
			Port:        80,
			Scrape:      "true",
			Annotations: model.Map{"zone": fmt.Sprint("z", i%targetZones)},
		})
	}
	return toTargets(all)
}

// The output has each target, and does not depend on their order, so a file of unchanged entries stays the same.
func TestPrometheus_SameEntriesSameBytes(t *testing.T) {
	targets := manyTargets(10_000) // spread over targetServices services, each in targetZones zones
	inOrder, err := registration.Prometheus(targets)
	noError(t, err)

	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	shuffled, err := registration.Prometheus(targets)

	noError(t, err)
	if string(shuffled) != string(inOrder) {
		t.Error("another order gives other bytes")
	}
	var groups []struct {
		Targets []string
		Labels  map[string]string
	}
	noError(t, json.Unmarshal(shuffled, &groups))
	wantEqual(t, "groups: one for each service in each zone", len(groups), targetServices*targetZones)
	listed := 0
	for _, group := range groups {
		listed += len(group.Targets)
	}
	wantEqual(t, "listed targets", listed, len(targets))
}

func BenchmarkPrometheus10000(b *testing.B) {
	targets := manyTargets(10_000)
	for b.Loop() {
		_, err := registration.Prometheus(targets)
		noError(b, err)
	}
}
