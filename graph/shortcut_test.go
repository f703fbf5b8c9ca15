package graph_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// A shortcut answers a frequent operation, such as a heartbeat, without gqlgen. No client may notice that. So a server
// with shortcuts and one without get the same random requests, valid and invalid ones. They must answer with the same
// bytes, have the same state after each request, and end with the same audit log.
func TestShortcuts_AreTheSameAsGqlgen(t *testing.T) {
	tier.Require(t, tier.Full)
	const requests = 1500
	seeds := load.Size[uint64](2, 4) // more under the full load
	for seed := range seeds {
		traffic := randomTraffic{Seed: seed, Requests: requests, NewSender: newHTTPSender}
		// Even seeds send over HTTP, and odd ones over WebSockets.
		if seed%2 == 1 {
			traffic.NewSender = newSocketSender
		}

		byGqlgen := recordTraffic(t, traffic, apiOptions{WithoutShortcuts: true})
		withShortcuts := recordTraffic(t, traffic, apiOptions{WithoutShortcuts: false})

		for index, want := range byGqlgen.exchanges {
			if got := withShortcuts.exchanges[index]; got != want {
				t.Fatalf("seed %d, request %d (-gqlgen +shortcuts):\n%s", seed, index, cmp.Diff(want, got))
			}
		}
		wantEqual(t, "the audit log with shortcuts", byGqlgen.auditLog, withShortcuts.auditLog)

		// The comparison proves something only if the servers have really answered in different ways.
		wantEqual(t, "shortcuts taken by the server without any", 0, byGqlgen.shortcutsTaken)
		if taken := withShortcuts.shortcutsTaken; taken < requests/10 {
			t.Errorf("seed %d: %d of %d requests took a shortcut, want at least a tenth", seed, taken, requests)
		}
	}
}

// randomTraffic is a repeatable series of requests.
type randomTraffic struct {
	Seed      uint64
	Requests  int
	NewSender func(*testing.T, *api) sender
}

// recording is what a server has done with some traffic. Placeholders stand for the server's own random ids.
type recording struct {
	exchanges      []string // each request with its answer and the state after it
	auditLog       []string // its pages
	shortcutsTaken int64
}

// recordTraffic sends traffic to a new server with one node.
func recordTraffic(t *testing.T, traffic randomTraffic, options apiOptions) (recorded recording) {
	synctest.Test(t, func(t *testing.T) {
		api := newAPIWith(t, options)
		api.registerNode(t, "n1")
		node := api.registry.View().LiveNode("n1")
		beat, err := api.registry.Heartbeats.Heartbeat(model.WithPrincipal(t.Context(), model.Local()),
			model.HeartbeatInput{UID: node.UID, Incarnation: 1})
		noError(t, err)
		placeholders := strings.NewReplacer(
			string(node.UID), "UID",
			api.registry.Insight.ServerInfo().ClusterUID, "CLUSTER",
			beat.Epoch, "EPOCH",
			beat.Peers, "PEERS")
		generator := requestGenerator{Rand: rand.New(rand.NewPCG(traffic.Seed, 1)), nodeUID: string(node.UID)}
		callers := []model.Principal{
			model.Local(), model.Local(), model.Local(), model.Local(), // half of the requests may do anything
			{Name: "reader", Role: model.Viewer},
			{}, // anonymous
			{Name: "registrar", Role: model.Registrar, Scope: model.KeyScope{Clusters: []string{"prod"}}},
			{Name: "other-agent", Role: model.NodeAgent, NodeUID: "n-other"},
		}

		sender := traffic.NewSender(t, api)
		for range traffic.Requests {
			caller, body := generator.IntN(len(callers)), generator.request()
			api.caller = callers[caller]
			answer := normalizeAnswer(sender.send(t, caller, body))
			synctest.Wait()
			state, err := json.Marshal([]any{
				api.registry.Heartbeats.NodeUsage(node), api.registry.View().LiveNode("n1").Conditions, api.registry.View().Head().Revision,
			})
			noError(t, err)
			recorded.exchanges = append(recorded.exchanges,
				placeholders.Replace(fmt.Sprintln(body, answer, string(state))))
			time.Sleep(time.Millisecond)
			synctest.Wait() // refusals are written at a tick, which may be this moment
		}

		api.caller = model.Local()
		for _, page := range readAuditLog(t, api) {
			recorded.auditLog = append(recorded.auditLog, placeholders.Replace(page))
		}
		recorded.shortcutsTaken = api.Stats().Shortcuts
	})
	return recorded
}

// normalizeAnswer removes what varies between two executions by gqlgen itself.
func normalizeAnswer(answer string) string {
	if strings.Contains(answer, "unknown field") { // gqlgen names any one of several
		return "unknown field"
	}
	if hasTwoErrors := strings.Count(answer, `"message"`) == 2; hasTwoErrors { // it lists those in any order
		letters := []byte(answer)
		slices.Sort(letters)
		return string(letters)
	}
	return answer
}

// readAuditLog returns the entries of each page as JSON.
func readAuditLog(t *testing.T, api *api) (pages []string) {
	t.Helper()
	const query = `query ($after: String) { auditLog(first: 100, after: $after) {
		edges { node { name action target outcome count } } pageInfo { endCursor }
	} }`
	variables := map[string]any{}
	for {
		var page struct {
			AuditLog struct {
				Edges    json.RawMessage
				PageInfo struct{ EndCursor string }
			}
		}
		noError(t, json.Unmarshal([]byte(api.mustExecuteWith(t, query, variables)), &page))
		pages = append(pages, string(page.AuditLog.Edges))
		if page.AuditLog.PageInfo.EndCursor == "" {
			return pages
		}
		variables["after"] = page.AuditLog.PageInfo.EndCursor
	}
}
