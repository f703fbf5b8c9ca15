package cli_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

func TestInstanceTop_AddsProjectsToEqualNames(t *testing.T) {
	page := func(field string, nodes ...string) string {
		return `{"` + field + `": {"nodes": [` + strings.Join(nodes, ", ") + `], "pageInfo": {}}}`
	}
	const first = `{"id": "i-1", "name": "db-1"}`
	for name, c := range map[string]struct {
		data map[string]string
		want []string
	}{
		"distinct names need no further query": {
			map[string]string{"ListInstanceUsages": page("instances", first, `{"id": "i-2", "name": "db-2"}`)},
			[]string{"i-1 db-1", "i-2 db-2"},
		},
		"equal names": {
			map[string]string{
				"ListInstanceUsages": page("instances", first,
					`{"id": "i-2", "name": "db-1"}`, `{"id": "i-3", "name": "box"}`),
				"ListApps": page("apps", `{"id": "app-1", "project": "one"}`, `{"id": "app-2", "project": "two"}`),
				"ListServiceSummaries": `{"services": {"pageInfo": {}, "nodes": [
					{"instanceId": "i-1", "replica": {"appId": "app-1"}},
					{"instanceId": "i-2", "replica": {"appId": "app-2"}}, {"instanceId": "i-3"}]}}`,
			},
			[]string{"i-1 one/db-1", "i-2 two/db-1", "i-3 box"},
		},
		"a server without apps": {
			map[string]string{
				"ListInstanceUsages": page("instances", first, `{"id": "i-2", "name": "db-1"}`),
				"ListApps":           `null, "errors": [{"message": "Cannot query field apps on type Query."}]`,
			},
			[]string{"i-1 db-1", "i-2 db-1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, said := answers(t, c.data, "instance", "top")
			if code != exit.OK || !containsAll(strings.Join(strings.Fields(out), " "), c.want) {
				t.Errorf("it ended with %d, said %q and printed\n%s", code, said, out)
			}
		})
	}
}
