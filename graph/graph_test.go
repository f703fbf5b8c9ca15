package graph_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// A nested query needs one SQL statement, however many objects it returns: objects come from memory, and a loader reads
// the changes of all of them at once.
func TestGraph_ReadsTheChangesOfManyInstancesInOneStatement(t *testing.T) {
	// In virtual time, the loader stops collecting only after all resolvers have requested their reads.
	synctest.Test(t, func(t *testing.T) {
		const instances = 30
		api := newAPI(t)
		for _, id := range []string{"n1", "n2", "n3"} {
			api.registerNode(t, id)
		}
		for range instances {
			api.mustMutate(t, `launchInstance(input: {type: NANO, env: {TOKEN: "secret"}})`)
		}
		const query = `{ nodes { edges { node {
			id
			allocated { instances }
			instances { totalCount edges { node {
				id
				node { id }
				changes(first: 3) { revision status reason instance { id } }
			} } }
		} } } }`
		api.mustExecute(t, query) // the first execution also prepares the statement
		statementsBefore := api.store.Statements()

		data := api.mustExecute(t, query)

		// The one statement has returned the launch of each instance, without the value of its environment variable.
		wantEqual(t, "SQL statements", 1, api.store.Statements()-statementsBefore)
		wantEqual(t, "launches among the changes", instances, strings.Count(data, `"reason":"launched"`))
		wantNotContains(t, data, "secret")
	})
}

// launchInstance returns the new instance with its node, its address and the limits of its type. Of its environment
// variables, it returns only the names.
func TestGraph_LaunchAnswersWithTheInstance(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "n1") // the first change in the change log

	data := api.mustExecute(t, `mutation { launchInstance(input: {type: NANO, env: {TOKEN: "secret"}}) {
		instance { id name status statusReason node { id } addr type cpuLimit memLimitMb baseImage envNames createdAt }
		revision
	} }`)

	// The launch is the second change. The name defaults to the id, the image to minimal, and the address is the first
	// free one in the subnet of n1. The time of the creation varies, so it is taken from the answer.
	createdAt := jsonValueAt(t, data, "launchInstance.instance.createdAt")
	wantJSON(t, "the answer", `{"launchInstance": {
		"instance": {
			"id": "i-1", "name": "i-1", "status": "PROVISIONING", "statusReason": "",
			"node": {"id": "n1"}, "addr": "10.213.0.2",
			"type": "NANO", "cpuLimit": 25, "memLimitMb": 128, "baseImage": "minimal",
			"envNames": ["TOKEN"], "createdAt": "`+createdAt+`"
		},
		"revision": 2
	}}`, data)
}

// A refused request gets one error, whose extensions have a code and, where one input is at fault, its name.
func TestGraph_ErrorsHaveACodeAndAField(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "n1") // with the image minimal and the label zone=a
	for _, test := range []struct {
		name      string
		query     string
		wantCode  model.Code
		wantField string // empty: not compared
	}{
		{
			name:      "an empty id",
			query:     `{ node(id: "") { id } }`,
			wantCode:  model.Invalid,
			wantField: "id",
		},
		{
			name:      "an id that is too long",
			query:     `{ instance(id: "` + strings.Repeat("x", 300) + `") { id } }`,
			wantCode:  model.Invalid,
			wantField: "id",
		},
		{
			name:      "a NUL in a filter",
			query:     `{ instances(filter: {nodeId: "a\u0000"}) { totalCount } }`,
			wantCode:  model.Invalid,
			wantField: "filter.nodeId",
		},
		{
			name:      "a page that is too large",
			query:     `{ nodes(first: 1000000) { totalCount } }`,
			wantCode:  model.Invalid,
			wantField: "first",
		},
		{
			name:      "a page of size zero",
			query:     `{ nodes(first: 0) { totalCount } }`,
			wantCode:  model.Invalid,
			wantField: "first",
		},
		{
			name:     "a malformed cursor",
			query:    `{ changes(since: "nonsense") { oldest } }`,
			wantCode: model.Invalid,
		},
		{
			name:     "an unknown enum value",
			query:    `mutation { launchInstance(input: {type: HUGE}) { revision } }`,
			wantCode: model.Invalid,
		},
		{
			name:     "a number as the value of a label",
			query:    `mutation { launchInstance(input: {type: NANO, labels: {a: 1}}) { revision } }`,
			wantCode: model.Invalid,
		},
		{
			name:      "an unknown image",
			query:     `mutation { launchInstance(input: {type: NANO, image: "nosuch"}) { revision } }`,
			wantCode:  model.Invalid,
			wantField: "image",
		},
		{
			name:     "a selector that matches no node",
			query:    `mutation { launchInstance(input: {type: NANO, nodeSelector: {zone: "b"}}) { revision } }`,
			wantCode: model.NoCapacity,
		},
		{
			name:     "an unknown instance",
			query:    `mutation { stopInstance(input: {id: "i-99"}) { revision } }`,
			wantCode: model.NotFound,
		},
		{
			name:     "a heartbeat of an unknown node",
			query:    `mutation { heartbeat(input: {uid: "n-0", incarnation: 1}) { nextBeatIn } }`,
			wantCode: model.UnknownNode,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := api.execute(t, test.query, nil)

			refusal := wantErrorCode(t, got, test.wantCode)
			if test.wantField != "" && refusal.Extensions["field"] != test.wantField {
				t.Errorf("error = %+v, want the field %s", refusal, test.wantField)
			}
		})
	}
}

// On a server that has just started and knows one node, the general queries answer without an error, although most of
// what they describe has not happened yet.
func TestGraph_DescribesAFreshCluster(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "n1")

	data := api.mustExecute(t, `{
		instanceTypes { type cpuLimit memLimitMb }
		clusterHealth {
			severity revision nodes { status count } instances { status count }
			conditions { name status reason since until }
			brake { state reason since releasesAt }
		}
		serverInfo {
			version clusterUid clusterShortId epoch revision cursor oldestRevision startedAt
			heartbeatInterval unhealthyAfter pruneAfter
		}
		node(id: "n1") {
			uid status statusSince lastSeen desiredRevision
			why { evidence { reason lastBeat silence missedBeats clockSkew exitCode } }
			free { cpuPercent memoryMb instances }
		}
		changes {
			oldest edges { cursor node { revision kind objectId status actor node { id } } } pageInfo { hasNextPage }
		}
	}`)

	wantContains(t, data, `"name":"STARTUP_GRACE"`) // the condition of a server that has just started
	// The field brake describes partition protection.
	wantContains(t, data,
		`"brake":{"state":"CLEAR","reason":"it has never been active","since":null,"releasesAt":null}`)
	wantContains(t, data, `"heartbeatInterval":"10s"`) // the default
	wantContains(t, data, `"evidence":null`)
	wantContains(t, data, `"instances":253`)   // the free addresses in the node's /24 subnet
	wantContains(t, data, `"actor":"node n1"`) // of the registration
}

// A query that costs more than the limit is refused, and the error names the cost. A field costs 1, plus the cost of
// its subfields times the expected length of its list. That is `first` if the field has that argument, 100 for a list
// behind a link back to a parent such as inProject, and otherwise 10.
func TestCost_IsNamedInARefusal(t *testing.T) {
	api := newAPIWith(t, apiOptions{Transport: transport.Options{Limits: transport.Limits{Complexity: 10}}})
	for _, test := range []struct {
		name     string
		query    string
		wantCost int
	}{
		{
			name:     "a page of 7 jobs",
			query:    `{ project(name: "a") { jobs(first: 7) { nodes { id } } } }`,
			wantCost: 16, // project 1 + jobs 1 + 7 × (nodes 1 + id 1)
		},
		{
			name:     "lists of 10 within a page of 50",
			query:    `{ projects(first: 50) { nodes { apps { name hosts { name status } } } } }`,
			wantCost: 11101, // projects 1 + 50 × (nodes 1 + apps 1 + 10 × (name 1 + hosts 1 + 10 × 2))
		},
		{
			name:     "a list of 100 behind a link to the parent",
			query:    `{ app(id: "a") { inProject { apps { hosts { name } } } } }`,
			wantCost: 1103, // app 1 + inProject 1 + apps 1 + 100 × (hosts 1 + 10 × name 1)
		},
		{
			name: "one fragment with a different cost in each place",
			query: `{ project(name: "a") { ...Apps } app(id: "a") { inProject { ...Apps } } }
				fragment Apps on Project { apps { id } }`,
			wantCost: 115, // (project 1 + apps 1 + 10 × id 1) + (app 1 + inProject 1 + apps 1 + 100 × id 1)
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := api.execute(t, test.query, nil)

			refusal := wantErrorCode(t, got, model.Limit)
			wantEqual[any](t, "the cost in the extensions", float64(test.wantCost), refusal.Extensions["cost"])
			wantContains(t, refusal.Message, fmt.Sprintf("costs %d,", test.wantCost))
		})
	}
}
