package insight_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// TestWatch_ConvergesWhenResumedAtAnyStep subscribes with the sample values of filterTypes. So that a new field of a
// filter can't escape that test, each field in the schema must have samples. The exception is severity, which
// only queries accept.
func TestWatch_EachFieldOfAFilterHasSamplesOrIsRefused(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	fieldsByType := fieldsInSchema()

	for _, filterType := range filterTypes() {
		var wantSampled []string
		for _, field := range fieldsByType[filterType.name] {
			if field != "severity" {
				wantSampled = append(wantSampled, field)
				continue
			}
			// A subscription with this field is refused, and the error names the field.
			bySeverity := filterType.parse(t, `{"severity": ["OK"]}`)
			_, err := watchtest.Subscription{Server: server.Server, Caller: fixture.Ctx, Filter: bySeverity}.StartScan()
			fixture.WantField(t, err, "severity")
		}
		slices.Sort(wantSampled)
		sampled := slices.Sorted(maps.Keys(filterType.samples))
		fixture.Equal(t, "fields of "+filterType.name+" with samples", wantSampled, sampled)
	}
}

// filterType is an input type of the schema, with sample values in JSON for each field. UID stands for the uid of n1.
type filterType struct {
	name    string
	empty   func() any
	samples map[string][]string
}

func filterTypes() []filterType {
	nodes, projects := []string{`"n1"`, `"n1"`, `"n2"`, `"UID"`}, []string{`"main"`, `"shop"`}
	instances, labels := []string{`"box"`, `"dev"`, `"i-1"`}, []string{`{"zone": "a"}`}
	ofHealth := map[string][]string{
		"kinds":      {`["SERVICE"]`, `["NODE", "INSTANCE"]`},
		"nodeId":     nodes,
		"instanceId": instances,
		"serviceId":  {`"svc-1"`, `"svc-3"`, `"db"`},
		"project":    projects,
		"skipEnded":  {`true`},
		"labels":     labels,
	}
	return []filterType{
		{
			name:  "NodeFilter",
			empty: func() any { return &model.NodeFilter{} },
			samples: map[string][]string{
				"status":      {`["HEALTHY"]`, `["UNHEALTHY"]`},
				"role":        {`"COMPUTE"`},
				"schedulable": {`true`, `false`},
				"labels":      labels,
			},
		},
		{
			name:  "InstanceFilter",
			empty: func() any { return &model.InstanceFilter{} },
			samples: map[string][]string{
				"status":    {`["RUNNING"]`, `["LOST", "STOPPED", "TERMINATED"]`},
				"nodeId":    nodes,
				"type":      {`"NANO"`, `"SMALL"`},
				"name":      {`"box"`, `"found"`},
				"labels":    labels,
				"project":   projects,
				"skipEnded": {`true`},
			},
		},
		{
			name:  "ServiceFilter",
			empty: func() any { return &model.ServiceFilter{Derived: true} },
			samples: map[string][]string{
				"status":     {`["RUNNING"]`, `["PENDING", "LOST", "REMOVED"]`},
				"health":     {`["HEALTHY"]`, `["UNHEALTHY"]`, `["WARNING", "UNKNOWN"]`},
				"name":       {`"api"`, `"db"`},
				"instanceId": instances,
				"nodeId":     nodes,
				"project":    projects,
				"labels":     labels,
			},
		},
		{name: "HealthFilter", empty: func() any { return &model.HealthFilter{All: true} }, samples: ofHealth},
		{name: "HealthFilter", empty: func() any { return &model.HealthFilter{} }, samples: ofHealth},
	}
}

// fieldsInSchema returns the names of the fields of each type.
func fieldsInSchema() map[string][]string {
	fields := map[string][]string{}
	for _, definition := range apischema.Load().Types {
		for _, field := range definition.Fields {
			fields[definition.Name] = append(fields[definition.Name], field.Name)
		}
	}
	return fields
}

func (f filterType) parse(t *testing.T, text string) any {
	filter, decoder := f.empty(), json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	fixture.NoError(t, decoder.Decode(filter))
	return filter
}

// sampleFilters returns the empty filter, one for each sample, and two for each pair of fields.
func (f filterType) sampleFilters(random *rand.Rand) []string {
	filters := []string{"{}"}
	fields := slices.Sorted(maps.Keys(f.samples))
	for k, first := range fields {
		for _, sample := range f.samples[first] {
			filters = append(filters, fmt.Sprintf(`{%q: %s}`, first, sample))
		}
		for _, second := range slices.Repeat(fields[k+1:], 2) {
			filters = append(filters, fmt.Sprintf(`{%q: %s, %q: %s}`,
				first, pick(random, f.samples[first]...), second, pick(random, f.samples[second]...)))
		}
	}
	return filters
}
