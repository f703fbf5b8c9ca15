package graph_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/model"
)

// statusCase takes one object through several statuses, which a subscription must deliver. It begins with a cluster in
// which the example project shop runs on n1.
type statusCase struct {
	stream       string
	filter       string
	selection    string // selects the status of the event's object
	path         string // leads to that status in the event
	act          func(*testing.T, *cluster)
	wantStatuses []string // beginning with the status before the act
}

func statusCases() []statusCase {
	const timeToFinish = 12 * time.Second
	stopApp := func(t *testing.T, cluster *cluster) {
		cluster.mustMutate(t, `stopApp(input: {id: "shop/web"})`)
		cluster.runFor(t, timeToFinish)
	}
	return []statusCase{
		{
			stream:       "appChanges",
			filter:       `{project: "shop"}`,
			selection:    "app { status }",
			path:         "app.status",
			act:          stopApp,
			wantStatuses: []string{"RUNNING", "STOPPING", "STOPPED"},
		},
		{
			stream:       "serviceChanges",
			filter:       `{project: "shop"}`,
			selection:    "service { status }",
			path:         "service.status",
			act:          stopApp,
			wantStatuses: []string{"RUNNING", "REMOVING", "REMOVED"},
		},
		{
			stream:       "instanceChanges",
			filter:       `{project: "shop"}`,
			selection:    "instance { status }",
			path:         "instance.status",
			act:          stopApp,
			wantStatuses: []string{"RUNNING", "TERMINATING", "TERMINATED"},
		},
		{
			stream:       "projectChanges",
			filter:       `{project: "shop"}`,
			selection:    "project { applied { status } }",
			path:         "project.applied.status",
			act:          stopApp,
			wantStatuses: []string{"RUNNING", "DEPLOYING", "STOPPED"},
		},
		{
			stream:    "jobChanges",
			filter:    `{project: "shop"}`,
			selection: "run { status }",
			path:      "run.status",
			act: func(t *testing.T, cluster *cluster) {
				cluster.mustMutate(t, `runJob(input: {name: "shop/report"})`)
				cluster.runFor(t, timeToFinish)
				cluster.mustMutate(t, `cancelJob(input: {name: "shop/report"})`)
				cluster.runFor(t, timeToFinish)
			},
			wantStatuses: []string{"WAITING", "RUNNING", "CANCELLED"}, // there was no run before
		},
		{
			stream:    "registrationChanges",
			filter:    `{cluster: "shop"}`,
			selection: "registration { status }",
			path:      "registration.status",
			act: func(t *testing.T, cluster *cluster) {
				// If many nodes go silent together, partition protection keeps their entries in the feed.
				for _, id := range []model.NodeID{"n2", "n3", "n4", "n5"} {
					cluster.addNode(t, id)
				}
				cluster.runFor(t, time.Minute)
				cluster.silenceAllNodes()
				cluster.runFor(t, time.Minute)
			},
			wantStatuses: []string{"REGISTERED", "STALE"},
		},
		{
			stream:    "nodeChanges",
			filter:    `{}`,
			selection: "node { status }",
			path:      "node.status",
			act: func(t *testing.T, cluster *cluster) {
				cluster.silenceAllNodes()
				cluster.runFor(t, 90*time.Second)
			},
			wantStatuses: []string{"HEALTHY", "UNHEALTHY"},
		},
		{
			stream:    "projectMoveChanges",
			filter:    `{project: "shop"}`,
			selection: "move { status }",
			path:      "move.status",
			act: func(t *testing.T, cluster *cluster) {
				cluster.addNode(t, "n2")
				cluster.mustMutate(t, `moveProject(input: {name: "shop", to: "n2"})`)
				cluster.runFor(t, timeToFinish)
				cluster.mustMutate(t, `cancelProjectMove(input: {name: "shop"})`)
				cluster.runFor(t, timeToFinish)
			},
			wantStatuses: []string{"COPYING", "FAILED"}, // there was no move before
		},
		{
			stream:    "hostChanges",
			filter:    `{project: "shop"}`,
			selection: "host { status }",
			path:      "host.status",
			act: func(t *testing.T, cluster *cluster) {
				// The first two changes come only from the reports of the ingress, which commit nothing themselves.
				cluster.ingressProblem = "port 443 is in use"
				cluster.runFor(t, 7*time.Second)
				cluster.ingressProblem = ""
				cluster.runFor(t, 7*time.Second)
				cluster.mustMutate(t, `labelNode(input: {id: "n1", set: {ingress: "off"}})`)
				cluster.runFor(t, timeToFinish)
			},
			wantStatuses: []string{"READY", "FAILING", "READY", "FAILING"},
		},
	}
}

// A subscription delivers each status that its object goes through, whether the client listens at the time or resumes
// from a cursor later. In each event, status is that of the object, and previousStatus that of the event before.
func TestStreams_DeliverEachStatus(t *testing.T) {
	// Each case has a subscription, an act, and the statuses that the act causes. For example, stopping the app
	// shop/web must deliver RUNNING, STOPPING and STOPPED to appChanges.
	for _, test := range statusCases() {
		t.Run(test.stream, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newCluster(t)
				cluster.deployExampleProjects(t, "shop") // runs the app shop/web on the node n1
				selection := "{ previousStatus status " + test.selection + " }"
				cursor := cluster.currentCursor(t)
				live := cluster.subscribe(t, fmt.Sprintf("%s(filter: %s) %s", test.stream, test.filter, selection))

				test.act(t, cluster)
				resumed := cluster.subscribe(t,
					fmt.Sprintf("%s(filter: %s, since: %q) %s", test.stream, test.filter, cursor, selection))

				// sequenceOfStatuses lists previousStatus, status and the object's own status of each event, and merges
				// equal neighbours. So a disagreement among the three shows as an extra status.
				wantEqual(t, "the live statuses", test.wantStatuses, sequenceOfStatuses(t, live, test.path))
				wantEqual(t, "the resumed statuses", test.wantStatuses, sequenceOfStatuses(t, resumed, test.path))
			})
		})
	}
}

// sequenceOfStatuses returns the previous status of each event, its status and that of its object, without immediate
// repetitions. Only the first event about an object may lack one of the three.
func sequenceOfStatuses(t *testing.T, s *subscription, pathOfObjectStatus string) (sequence []string) {
	t.Helper()
	for _, event := range s.eventsSoFar(t) {
		statuses := slices.Concat(
			jsonValuesAt(t, event, "previousStatus"),
			jsonValuesAt(t, event, "status"),
			jsonValuesAt(t, event, pathOfObjectStatus))
		statuses = slices.DeleteFunc(statuses, func(status string) bool { return status == "" })
		if len(sequence) > 0 && len(statuses) > 0 && len(statuses) != 3 {
			t.Errorf("the event %s lacks a status", event)
		}
		sequence = append(sequence, statuses...)
	}
	return slices.Compact(sequence)
}

// TestStreams_DeliverEachStatus checks the subscriptions that statusCases lists. Every subscription whose events offer
// a status needs a case there, so that a new one cannot be forgotten.
func TestStreams_WithAStatusHaveATestCase(t *testing.T) {
	schema := graph.NewSchema(nil).Schema()
	reasonsForExemption := map[string]string{
		"healthChanges": "it has a test for each problem",
		"overview":      "it repeats the change log",
		"agentRequests": "a request has no object",
		"secretChanges": "the status of a secret is always empty",
	}
	isOrHasStatus := func(field *ast.FieldDefinition) bool {
		return field.Name == "status" || schema.Types[field.Type.Name()].Fields.ForName("status") != nil
	}

	for _, stream := range schema.Subscription.Fields {
		offersStatus := slices.ContainsFunc(schema.Types[stream.Type.Name()].Fields, isOrHasStatus)
		hasCase := slices.ContainsFunc(statusCases(), func(test statusCase) bool { return test.stream == stream.Name })

		if offersStatus && !hasCase && reasonsForExemption[stream.Name] == "" {
			t.Errorf("%s offers a status: add a case to statusCases that changes it", stream.Name)
		}
	}
}
