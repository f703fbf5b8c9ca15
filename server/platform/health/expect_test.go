package health_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// This file reads the views of a cluster's health: why, subscriptions, alerts and the console.

// wantContains requires that a text contains each part.
func wantContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in: %s", part, text)
		}
	}
}

// wantNotContains requires that a text contains none of the parts.
func wantNotContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("want no %q in: %s", part, text)
		}
	}
}

// askWhy returns what `muster why` tells a caller about an object.
func askWhy(t *testing.T, caller context.Context, server *fixture.Server, object string) *model.Why {
	t.Helper()
	const lookUpImageTag = false
	why, err := server.Insight.Why(caller, object, lookUpImageTag)
	if err != nil || why == nil {
		t.Fatalf("why %q: %v", object, err)
	}
	return why
}

// whyText returns what `muster why` tells an administrator about an object: severity, summary, reasons and fixes.
func whyText(t *testing.T, cluster *testCluster, object string) string {
	t.Helper()
	return cluster.Explain(object)
}

// whyTextOfCluster returns the problems that `muster why` lists, each as its severity, code, reasons and fixes.
func whyTextOfCluster(cluster *testCluster) string {
	return strings.Join(cluster.DescribeProblems(), "\n")
}

// whyTextOfURL returns what `muster why URL` says: its summary, and the last link that it has examined.
func whyTextOfURL(t *testing.T, cluster *testCluster, url string) string {
	t.Helper()
	reach, err := cluster.Hosts.Reach(fixture.Ctx, url)
	fixture.NoError(t, err)
	return fmt.Sprint(reach.Summary, *reach.Links[len(reach.Links)-1])
}

// whyOfConsole returns the problems that the console shows on its first page.
func whyOfConsole(cluster *testCluster) (why *model.Why) {
	_ = cluster.Insight.Overview(fixture.Ctx, nil, func(overview *model.Overview) error {
		why = overview.Why
		return io.EOF // ends the subscription
	})
	return why
}

// listProblems returns the list from which the metrics and `cluster health` read, without the texts of the problems.
func listProblems(caller context.Context, cluster *testCluster) []*model.Problem {
	const withTexts = 0
	return cluster.Insight.Problems(caller, withTexts)
}

func hasClusterCondition(cluster *testCluster, name string) bool {
	hasName := func(condition *model.Condition) bool { return string(condition.Name) == name }
	return slices.ContainsFunc(cluster.ClusterHealth().Conditions, hasName)
}

// callerWithKey creates an access key, and returns the context of a caller who has it.
func callerWithKey(
	t *testing.T, server *fixture.Server, name string, role model.Role, scope model.KeyScope,
) context.Context {
	t.Helper()
	_, key := server.MustCreateKey(t, model.CreateAccessKeyInput{Name: name, Role: role, Scope: &scope})
	return server.Holder(t, key)
}

// viewerOfNode returns the context of a caller who may read only what is on one node.
func viewerOfNode(id string) context.Context {
	return model.WithPrincipal(fixture.Ctx,
		model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{id}}})
}

// domainState describes the first domain of the first app.
type domainState struct {
	Status         model.HostStatus // whether an ingress routes it
	State          string           // the status, or DOWN or DEGRADED while requests fail
	ReasonContains string
}

func wantDomain(t *testing.T, cluster *testCluster, want domainState) {
	t.Helper()
	domain := cluster.Hosts.OfApp(fixture.Ctx, "app-1")[0]
	fixture.Equal(t, "the status of the domain", want.Status, domain.Status)
	fixture.Equal(t, "the state of the domain", want.State, domain.State)
	wantContains(t, domain.StateReason, want.ReasonContains)
}

// healthArguments are those of the subscription healthChanges, and its caller.
type healthArguments struct {
	Filter  *model.HealthFilter
	Initial bool            // it begins with the present state
	Since   *model.Cursor   // it begins with the changes after that cursor
	Caller  context.Context // default: an administrator
}

// allOfHealth is the filter that asks for objects of all kinds, and for problems. Without it, healthChanges delivers
// only nodes, instances, services and the conditions of the cluster.
func allOfHealth() *model.HealthFilter { return &model.HealthFilter{All: true} }

// healthSubscription is a subscription to healthChanges.
type healthSubscription struct {
	newEvents func() []*model.Event // returns those since the last call
}

func subscribeToHealth(t *testing.T, server *fixture.Server, arguments healthArguments) healthSubscription {
	t.Helper()
	if arguments.Caller == nil {
		arguments.Caller = fixture.Ctx
	}
	request := watch.Request{Initial: arguments.Initial, Since: arguments.Since}
	return healthSubscription{newEvents: server.Follow(t, arguments.Caller, arguments.Filter, request)}
}

// healthEventsSince returns all events after a cursor, including those of problems.
func healthEventsSince(t *testing.T, cluster *testCluster, cursor model.Cursor) []*model.Event {
	t.Helper()
	return subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth(), Since: &cursor}).newEvents()
}

// problemsIn returns the problem of each event that is about a problem with the code.
func problemsIn(events []*model.Event, code string) (problems []*model.Problem) {
	for _, event := range events {
		if problem := event.Problem(); problem != nil && problem.Code == code {
			problems = append(problems, problem)
		}
	}
	return problems
}

// problemStatusesIn returns the status of each event that is about a problem with the code: a severity, NOTICE or
// RESOLVED.
func problemStatusesIn(events []*model.Event, code string) (statuses []string) {
	for _, problem := range problemsIn(events, code) {
		statuses = append(statuses, problem.Status())
	}
	return statuses
}

// conditionStatusesIn returns the status of each event that is about a condition of the cluster: HOLDS or CLEAR.
func conditionStatusesIn(events []*model.Event, name string) (statuses []string) {
	for _, event := range events {
		if event.Problem() == nil && event.ObjectID == name {
			statuses = append(statuses, event.Status)
		}
	}
	return statuses
}

// statusEvent is what an event says of its object.
type statusEvent struct {
	Name     string
	Status   string
	Severity model.Severity
}

// statusEventsOfKind describes the events about objects of one kind.
func statusEventsOfKind(
	server *fixture.Server, events []*model.Event, kind model.ChangeKind,
) (described []statusEvent) {
	for _, event := range events {
		if event.Kind == kind {
			severity := server.Insight.EventSeverity(fixture.Ctx, event)
			described = append(described,
				statusEvent{Name: *event.SubjectName(), Status: event.Status, Severity: *severity})
		}
	}
	return described
}

// openProblems returns the problems with a code that a new subscriber gets.
func openProblems(t *testing.T, cluster *testCluster, code string) []*model.Problem {
	t.Helper()
	subscription := subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth(), Initial: true})
	return problemsIn(subscription.newEvents(), code)
}

// runUntilProblem lets the cluster run until exactly one problem with a code is open, and returns that problem.
func runUntilProblem(t *testing.T, cluster *testCluster, code string) *model.Problem {
	t.Helper()
	return runUntilProblemCount(t, cluster, code, 1)[0]
}

// runUntilNoProblem lets the cluster run until no problem with a code is open.
func runUntilNoProblem(t *testing.T, cluster *testCluster, code string) {
	t.Helper()
	runUntilProblemCount(t, cluster, code, 0)
}

func runUntilProblemCount(t *testing.T, cluster *testCluster, code string, want int) []*model.Problem {
	t.Helper()
	for deadline := time.Now().Add(2000 * time.Second); time.Now().Before(deadline); {
		cluster.RunFor(10 * time.Second)
		if open := openProblems(t, cluster, code); len(open) == want {
			return open
		}
	}
	t.Fatalf("%s does not have %d problems: %v", code, want, cluster.Insight.WhyCluster(fixture.Ctx).Because)
	return nil
}

// severitySubscriber keeps the severity of each object from the events of a subscription with all: true.
type severitySubscriber struct{ board *healthtest.Board }

func subscribeToSeverities(t *testing.T, server *fixture.Server, filter model.HealthFilter) severitySubscriber {
	return severitySubscriber{healthtest.NewBoard(t, server, filter)}
}

// newEvents returns the events that no other function has read yet.
func (s severitySubscriber) newEvents() []*model.Event { return s.board.Events() }

// lastEventOf returns the newest event about an object that the subscriber has read.
func (s severitySubscriber) lastEventOf(id string) *model.Event { return s.board.Lines[id] }

// wantSeverities compares what a subscriber knows by now, by the id of each object.
func wantSeverities(t *testing.T, subscriber severitySubscriber, want map[string]model.Severity) {
	t.Helper()
	var lines []string
	for id, severity := range want {
		lines = append(lines, id+" "+string(severity))
	}
	slices.Sort(lines)
	subscriber.board.WantLines(lines...)
}

// wantAllViewsAgree requires that a subscriber, a new subscriber, the queries and why give each object the same
// severity. It returns the number of objects.
func wantAllViewsAgree(t *testing.T, subscriber severitySubscriber) int {
	t.Helper()
	return subscriber.board.WantAgreement()
}

// plainSubscriber keeps the severity of each node, instance and service from a subscription without arguments.
type plainSubscriber struct{ board healthtest.PlainBoard }

func subscribeWithoutArguments(t *testing.T, server *fixture.Server) plainSubscriber {
	return plainSubscriber{healthtest.NewPlainBoard(t, server)}
}

// wantPlainViewsAgree requires that a subscriber, a new one, the console and the queries agree on severities and
// reasons.
func wantPlainViewsAgree(t *testing.T, subscriber plainSubscriber) {
	t.Helper()
	subscriber.board.WantAgreement()
}

// alert is a message to the cluster's webhook.
type alert struct {
	Type    string // notify.Problem or notify.Resolved
	Subject string
}

// wantNewAlerts compares the messages since its last call, in any order, and returns them.
func wantNewAlerts(t *testing.T, cluster *testCluster, want ...alert) []notify.Message {
	t.Helper()
	var texts []string
	for _, message := range want {
		texts = append(texts, message.Type+" "+message.Subject)
	}
	const withoutWaiting = 0
	return cluster.WantAlerts(withoutWaiting, texts...)
}

// wantNewAlert requires exactly one message since the last look at the alerts, and returns it.
func wantNewAlert(t *testing.T, cluster *testCluster, want alert) notify.Message {
	t.Helper()
	return wantNewAlerts(t, cluster, want)[0]
}

func wantNoNewAlerts(t *testing.T, cluster *testCluster) {
	t.Helper()
	wantNewAlerts(t, cluster)
}

// allAlerts returns every message that the webhook has received.
func allAlerts(cluster *testCluster) []notify.Message { return cluster.Decode(cluster.Hook.Accepted()) }
