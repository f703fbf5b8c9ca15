package health_test

import (
	"context"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// A problem of any code has the same life. It appears in every view, causes no further writes while it lasts, outlives
// a restart of the server, and leaves every view after the repair. A subscriber gets its beginning and its end, once
// each.
func TestProblems_EachCode(t *testing.T) {
	t.Parallel()
	reasonsForExemption := map[string]string{
		"STARTUP_GRACE":  "it is no problem",
		"SERVICE_FAILED": "it is a part of SERVICE_UNHEALTHY",
		"READ_ONLY":      "it cannot outlast a restart; see TestProblems_ThatCannotBeStored",
		"DRILL":          "it never ends; see TestDrill_LeavesTheFormerNodesAlone",
	}
	for _, code := range codesInTheReference(t) {
		if !problemcode.IsKnown(code) && !slices.Contains(appproblem.Codes(), code) {
			t.Errorf("%s has no row in package problemcode", code)
			continue
		}
		if reasonsForExemption[code] != "" {
			continue
		}
		t.Run(code, func(t *testing.T) {
			withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
				start := cluster.Insight.ServerInfo().Cursor
				subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})
				// Unlike subscriber, this one gets only nodes, instances, services and conditions of the cluster.
				plainSubscriber := subscribeWithoutArguments(t, cluster.Server)

				// The problem begins.
				// causeProblem looks up, in faultsByCode, how to cause and repair the problem of this code.
				repair := causeProblem(t, cluster, code)
				problem := runUntilProblem(t, cluster, code)
				wantProblemInWhyOfItsProjectAndVolume(t, cluster, problem)
				cluster.RunFor(50 * time.Second) // until its alert is sent
				wantProblemInEveryView(t, cluster, problem)
				wantAllViewsAgree(t, subscriber)
				wantPlainViewsAgree(t, plainSubscriber)

				// While it lasts, the server writes nothing, unless the fault itself keeps changing a service.
				headBefore := cluster.View().Head()
				cluster.RunFor(30 * time.Second)
				if code != "SERVICE_FLAPPING" {
					fixture.Equal(t, "the head of the change log", headBefore, cluster.View().Head())
				}

				// It outlives a restart. Some codes are also conditions of the cluster.
				cluster.restartServer()
				cluster.RunFor(100 * time.Second) // until the server has checked all that it has inherited
				subscriber = subscribeToSeverities(t, cluster.Server, model.HealthFilter{})
				plainSubscriber = subscribeWithoutArguments(t, cluster.Server)
				wantProblemInEveryView(t, cluster, problem)
				fixture.Equal(t, "whether it is a condition", explain.IsCondition(code),
					hasClusterCondition(cluster, code))

				// It ends.
				repair()
				runUntilNoProblem(t, cluster, code)
				cluster.RunFor(50 * time.Second) // until its all-clear is sent
				wantProblemInNoView(t, cluster, problem)
				wantAllViewsAgree(t, subscriber)
				wantPlainViewsAgree(t, plainSubscriber)
				fixture.Equal(t, "whether it is still a condition", false, hasClusterCondition(cluster, code))

				// The change log has one beginning and one end of that same problem.
				events := healthEventsSince(t, cluster, start)
				fixture.Equal(t, "its events", []string{problem.Status(), "RESOLVED"}, problemStatusesIn(events, code))
				for _, logged := range problemsIn(events, code) {
					fixture.Equal(t, "the id in an event", problem.ID, logged.ID)
				}

				// A subscription without all: true gets no problems, but it gets conditions.
				plainEvents := subscribeToHealth(t, cluster.Server, healthArguments{Since: &start}).newEvents()
				var wantCondition []string
				if explain.IsCondition(code) {
					wantCondition = []string{"HOLDS", "CLEAR"}
				}
				fixture.Equal(t, "its events without all", nil, problemStatusesIn(plainEvents, code))
				fixture.Equal(t, "the events of its condition", wantCondition, conditionStatusesIn(plainEvents, code))
			})
		})
	}
}

// codesInTheReference returns the codes of problems from the manual. That page is generated, so it has them all.
func codesInTheReference(t *testing.T) (codes []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/reference/codes.md")
	fixture.NoError(t, err)
	tables, _, _ := strings.Cut(string(page), "\n## Warnings")
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z_]+)` \\|").FindAllStringSubmatch(tables, -1) {
		codes = append(codes, row[1])
	}
	return codes
}

// wantProblemInWhyOfItsProjectAndVolume requires that why mentions the problem of a volume, job or domain for its
// project, and that of a volume for the volume too.
func wantProblemInWhyOfItsProjectAndVolume(t *testing.T, cluster *testCluster, problem *model.Problem) {
	t.Helper()
	switch problem.Kind {
	case model.KindVolume:
		wantContains(t, whyText(t, cluster, problem.Subject), problem.Summary)
		wantContains(t, whyText(t, cluster, problem.Project), problem.Summary)
	case model.KindJob, model.KindHost:
		wantContains(t, whyText(t, cluster, problem.Project), problem.Summary)
	}
}

// presence says which views have a problem.
type presence struct {
	InList, InWhy, InConsole bool
	OpenAlerts               int
}

func wantProblemInEveryView(t *testing.T, cluster *testCluster, problem *model.Problem) {
	t.Helper()
	want := presence{InList: true, InWhy: true, InConsole: true, OpenAlerts: 1}
	if problem.Notice {
		want.OpenAlerts = 0
	}
	fixture.Equal(t, "the views with the open problem", want, presenceOf(cluster, problem))
}

func wantProblemInNoView(t *testing.T, cluster *testCluster, problem *model.Problem) {
	t.Helper()
	fixture.Equal(t, "the views with the ended problem", presence{}, presenceOf(cluster, problem))
}

// presenceOf looks for a problem in each view. If the problem has a cause, why and the alerts have that cause instead.
func presenceOf(cluster *testCluster, problem *model.Problem) presence {
	listed := map[string]*model.Problem{}
	for _, other := range listProblems(fixture.Ctx, cluster) {
		listed[other.ID] = other
	}
	code := problem.Code
	if current := listed[problem.ID]; current != nil && current.CauseID != nil && listed[*current.CauseID] != nil {
		code = listed[*current.CauseID].Code
	}

	isIn := func(why *model.Why) bool {
		entries := why.Problems
		if problem.Notice {
			entries = why.Notices
		}
		return slices.ContainsFunc(entries, func(entry *model.Why) bool { return entry.Code == code })
	}
	openAlerts := map[string]bool{}
	for _, message := range allAlerts(cluster) {
		delete(openAlerts, message.Alert)
		if message.Code == code && message.Type == notify.Problem {
			openAlerts[message.Alert] = true
		}
	}
	return presence{
		InList:     listed[problem.ID] != nil,
		InWhy:      isIn(cluster.Insight.WhyCluster(fixture.Ctx)),
		InConsole:  isIn(whyOfConsole(cluster)),
		OpenAlerts: len(openAlerts),
	}
}

// While the server polls for problems, it asks several times whether files are lost. A loss that begins between two of
// those questions is still one problem with one event. The test tries each such moment.
func TestProblems_OneThatBeginsDuringAPollHasOneEvent(t *testing.T) {
	t.Parallel()
	for questionsBeforeLoss := range int64(4) {
		withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
			start := cluster.Insight.ServerInfo().Cursor
			var questionsLeft atomic.Int64
			questionsLeft.Store(math.MaxInt64) // nothing is lost yet
			// Each question counts down. From zero on, the answer is that the file with lostDigest is lost.
			files := imageFiles{isLost: func() bool { return questionsLeft.Add(-1) < 0 }}
			cluster.restartServerWith(func(r *registry.Registry) { r.Files = files })
			storeImage(cluster, model.Image{Name: "box", Digest: lostDigest()}) // an image that needs that file
			cluster.RunFor(10 * time.Second)

			questionsLeft.Store(questionsBeforeLoss)
			cluster.RunFor(time.Minute)

			events := problemsIn(healthEventsSince(t, cluster, start), "FILES_DAMAGED")
			fixture.Equal(t, "the number of events", 1, len(events))
		})
	}
}

// A server that cannot write to its database cannot store that problem either. Alerts and subscribers still learn of it
// at once, from memory, and the change log catches up when the database works again.
func TestProblems_ThatCannotBeStored(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		code        string
		failingWith func(isBroken *atomic.Bool, setup *fixture.Setup) // makes the database fail while isBroken is set
	}{
		{
			// The disk fails its check, and each write finds it full.
			code: "DISK_FAILED",
			failingWith: func(isBroken *atomic.Bool, setup *fixture.Setup) {
				setup.Wrap = func(s registry.Store) registry.Store {
					return storeOnFailingDisk{Store: s, fails: isBroken}
				}
				setup.Fault = func(at store.Point) error {
					if at == store.BeforeWrite && isBroken.Load() {
						return sqlite3.Error{Code: sqlite3.ErrFull}
					}
					return nil
				}
			},
		},
		{
			// Each commit has an unknown outcome, and the database cannot be read to find it out.
			code: "READ_ONLY",
			failingWith: func(isBroken *atomic.Bool, setup *fixture.Setup) {
				setup.Wrap = func(s registry.Store) registry.Store {
					return unreadableStore{Store: s, isBroken: isBroken}
				}
			},
		},
	} {
		t.Run(test.code, func(t *testing.T) {
			withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
				// Remove the nodes, because a server that cannot write would refuse their reports.
				for _, id := range []string{"n1", "n2", "n3"} {
					_, _, err := cluster.Fleet.RemoveNode(fixture.Ctx, id)
					fixture.NoError(t, err)
				}
				var isBroken atomic.Bool
				test.failingWith(&isBroken, &cluster.Setup)
				cluster.restartServer()
				start := cluster.Insight.ServerInfo().Cursor
				connected := subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth()})

				isBroken.Store(true)
				anyWrite := webApp()
				anyWrite.Replicas = new(0)
				_, _ = cluster.Apps.DeployApp(fixture.Ctx, anyWrite) // fails, so the server notices the fault
				cluster.RunFor(time.Minute)

				wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/" + test.code})
				wantEventsOfCode(t, connected.newEvents(), test.code,
					eventsOfCode{Condition: []string{"HOLDS"}, Problem: []string{"CRITICAL"}})
				// A subscriber without a filter gets the conditions of the cluster, but no problems.
				newPlainSubscriber := subscribeToHealth(t, cluster.Server, healthArguments{Initial: true})
				wantEventsOfCode(t, newPlainSubscriber.newEvents(), test.code,
					eventsOfCode{Condition: []string{"HOLDS"}})

				isBroken.Store(false)
				cluster.RunFor(time.Minute)

				wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "cluster/" + test.code})
				wantEventsOfCode(t, connected.newEvents(), test.code,
					eventsOfCode{Condition: []string{"CLEAR"}, Problem: []string{"RESOLVED"}})
				wantEventsOfCode(t, healthEventsSince(t, cluster, start), test.code,
					eventsOfCode{Condition: []string{"HOLDS", "CLEAR"}, Problem: []string{"CRITICAL", "RESOLVED"}})
			})
		})
	}
}

// eventsOfCode has the statuses in the events about the cluster's condition of one name, and about problems with that
// code.
type eventsOfCode struct{ Condition, Problem []string }

func wantEventsOfCode(t *testing.T, events []*model.Event, code string, want eventsOfCode) {
	t.Helper()
	got := eventsOfCode{Condition: conditionStatusesIn(events, code), Problem: problemStatusesIn(events, code)}
	fixture.Equal(t, "the events of "+code, want, got)
}

// If the backups of two volumes fail their test restores, each volume has its own alert and all-clear. The cluster has
// one condition for both, which holds from the first failure until the last repair.
func TestProblems_TwoVolumesAreTwoAlertsAndOneCondition(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const code = "VOLUME_BACKUP_UNVERIFIED"
		cluster.runWebAppWithVolumes(t, "orders", "thumbs")
		subscription := subscribeToHealth(t, cluster.Server, healthArguments{})

		for _, volume := range []string{"thumbs", "orders"} {
			recordVerification(cluster, volume, model.Verification{Restorable: false, Reason: "damaged"})
			cluster.Wait(time.Minute)
			message := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/" + code})
			wantContains(t, message.Summary, volume)
		}
		for _, volume := range []string{"thumbs", "orders"} {
			recordVerification(cluster, volume, model.Verification{Restorable: true})
			cluster.Wait(time.Minute)
			message := wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "cluster/" + code})
			wantContains(t, message.Summary, volume)
		}

		fixture.Equal(t, "the condition", []string{"HOLDS", "CLEAR"},
			conditionStatusesIn(subscription.newEvents(), code))
	})
}

// A subscriber gets only the problems whose subjects match its filter and lie in the scope of its key. That holds for
// the present state and for a replay alike.
func TestProblems_FollowTheFilterAndTheScopeOfASubscriber(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		type subject struct {
			Kind model.ChangeKind
			ID   string
		}
		start := cluster.Insight.ServerInfo().Cursor
		causeProblem(t, cluster, "SERVICE_UNHEALTHY") // fails svc-1, on the instance i-1 of the node n1
		service := subject{Kind: model.KindService, ID: "svc-1"}
		causeProblem(t, cluster, "JOB_FAILING") // deploys app-1 in the project shop, and fails its job tidy
		job := subject{Kind: model.KindJob, ID: "job:shop/tidy"}
		causeProblem(t, cluster, "APP_UNHEALTHY") // crashes app-2, in another project
		app := subject{Kind: model.KindApp, ID: "app-2"}
		causeProblem(t, cluster, "VOLUME_BACKUP_SLOW") // a volume's problem, which matches none of the cases
		cluster.RunFor(time.Minute)

		for _, test := range []struct {
			name   string
			caller context.Context // default: an administrator
			filter model.HealthFilter
			want   []subject
		}{
			{
				name:   "the kind JOB",
				filter: model.HealthFilter{Kinds: []model.ChangeKind{model.KindJob}},
				want:   []subject{job},
			},
			{
				name:   "a project, in upper or lower case",
				filter: model.HealthFilter{Project: new("Shop")},
				want:   []subject{job},
			},
			{
				name:   "the kind APP, which delivers problems only with all",
				filter: model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}},
				want:   nil,
			},
			{
				name:   "the kind APP with all",
				filter: model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}, All: true},
				want:   []subject{app},
			},
			{
				name:   "an instance",
				filter: model.HealthFilter{InstanceID: new(model.InstanceID("i-1")), All: true},
				want:   []subject{service},
			},
			{
				name:   "a key for n1",
				caller: viewerOfNode("n1"),
				filter: model.HealthFilter{All: true},
				want:   []subject{service},
			},
			{name: "a key for n2", caller: viewerOfNode("n2"), filter: model.HealthFilter{All: true}, want: nil},
		} {
			for form, arguments := range map[string]healthArguments{
				"the present state": {Caller: test.caller, Filter: &test.filter, Initial: true},
				"the replay":        {Caller: test.caller, Filter: &test.filter, Since: &start},
			} {
				var got []subject
				for _, event := range subscribeToHealth(t, cluster.Server, arguments).newEvents() {
					if event.Problem() != nil || event.Condition != nil {
						got = append(got, subject{Kind: event.Kind, ID: event.ObjectID})
					}
				}
				fixture.Equal(t, form+" for "+test.name, test.want, got)
			}
		}

		// The list of problems follows the scope of a key too: this key gets only that of svc-1.
		const mostWithTexts = 10
		fixture.Equal(t, "the problems listed for a key for n1", 1,
			len(cluster.Insight.Problems(viewerOfNode("n1"), mostWithTexts)))
	})
}

// A problem that has returned soon after its end stays open longer the next time. So ten short outages in a row give at
// most two problems, each with a beginning and an end, instead of ten.
func TestProblems_AreDamped(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		runAppWithDefaults(t, cluster, "worker") // its command is worker too
		subscription := subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth()})

		for range 10 {
			cluster.simulateCommand("worker", runsUnhealthy)
			cluster.RunFor(15 * time.Second)
			cluster.simulateCommand("worker", runsHealthy)
			cluster.RunFor(15 * time.Second)
		}
		cluster.RunFor(time.Minute)

		statuses := problemStatusesIn(subscription.newEvents(), "APP_UNHEALTHY")
		if len(statuses) == 0 || len(statuses) > 4 || statuses[len(statuses)-1] != "RESOLVED" {
			t.Errorf("events = %q, want at most four, of which the last is RESOLVED", statuses)
		}
	})
}

// An app with a volume has no ready replica during an update, because the old one stops first. That is expected for 20
// seconds, and only then a problem.
func TestProblems_AnUpdateWithoutAReadyReplicaIsToleratedBriefly(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const newRelease = 2 // the update below creates it
		cluster.runWebAppWithVolumes(t, "data")
		cluster.editReports(func(report *model.InstanceReportInput) { // the new replica never becomes ready
			for index, service := range report.Services {
				if cluster.View().Service(service.ID).Replica.Release == newRelease {
					report.Services[index].Health = model.HealthUnknown
				}
			}
		})

		_, err := cluster.Apps.DeployApp(fixture.Ctx, model.DeployAppInput{Name: "web", Env: model.Map{"A": "changed"}})
		fixture.NoError(t, err)

		cluster.RunFor(15 * time.Second)
		cluster.Advance(2 * time.Second) // RunFor has steps of 5 s, and Advance of 1 s
		fixture.Equal(t, "the problems after 17 s", 0, len(cluster.Insight.WhyCluster(fixture.Ctx).Problems))

		cluster.RunFor(15 * time.Second)
		fixture.Equal(t, "the problems after 32 s", 1, len(openProblems(t, cluster, "APP_UNHEALTHY")))
	})
}
