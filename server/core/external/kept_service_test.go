package external_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// openWithCheckedInstance starts a server with one node, whose agent has all features, and one running instance on it.
// The setup opens that server again.
func openWithCheckedInstance(t *testing.T) (*fixture.Host, fixture.Setup) {
	t.Helper()
	setup, _ := setupWithSimulatedHosts(t)
	node := fixture.NewHost(t, setup)
	registerAgain(t, node, "first boot")
	return node, setup
}

// registerAgain registers a new start of the node's agent, which reports that the instance runs.
func registerAgain(t *testing.T, node *fixture.Host, bootID string) {
	t.Helper()
	instance, epoch := node.View().Instance(node.TheInstance.ID), node.Insight.ServerInfo().Epoch
	input := fixture.SameNodeInput(node.TheNode)
	input.Features, input.BootID, input.Incarnation = model.Features(), bootID, node.TheNode.Incarnation+1
	input.Instances = []model.InstanceReportInput{{
		Machine:    instance.Machine,
		Epoch:      epoch,
		ID:         instance.ID,
		Generation: instance.Generation,
		Status:     model.Running,
	}}
	registered, err := node.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.NoError(t, err)
	node.TheNode = registered.Node
}

// reportingDB returns the input that registers db in the node's instance, with an entry and the TTL check alive.
func reportingDB(node *fixture.Host, ttl time.Duration) model.RegisterServiceInput {
	return model.RegisterServiceInput{
		InstanceID:         node.TheInstance.ID,
		Name:               "db",
		Port:               dbPort,
		Checks:             []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl}},
		RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp"}},
	}
}

// registerHealthyDB registers reportingDB, and reports OK for it.
func registerHealthyDB(t *testing.T, node *fixture.Host, ttl time.Duration) *model.Service {
	t.Helper()
	db := register(t, node.Server, reportingDB(node, ttl))
	reportAlive(t, node.Server, db.ID)
	wantInFeed(t, node, true)
	return db
}

func wantInFeed(t *testing.T, node *fixture.Host, want bool) {
	t.Helper()
	fixture.Equal(t, "whether db is in the feed", want, len(fixture.Entries(t, node.Server, "db")) > 0)
}

func wantAssigned(t *testing.T, node *fixture.Host, want bool) {
	t.Helper()
	assignments, err := node.NodeSync.Assignments(fixture.Ctx, node.TheNode.UID, node.TheNode.Incarnation)
	fixture.NoError(t, err)
	fixture.Equal(t, "whether the node has db", want, len(assignments.Instances[0].Services) > 0)
}

// connectAgent subscribes to the server's requests as the node's agent. It refuses each request while isCut returns
// false, and otherwise doesn't answer.
func connectAgent(t *testing.T, node *fixture.Host, isCut func() bool) {
	uid, incarnation := node.TheNode.UID, node.TheNode.Incarnation
	go func() {
		_ = node.AgentCalls.AgentRequests(t.Context(), uid, incarnation, func(request *model.AgentRequest) error {
			if request.ID == 0 || isCut() {
				return nil
			}
			refusal := model.AgentAnswerInput{UID: uid, Incarnation: incarnation, ID: request.ID, Code: new(model.Invalid)}
			_, err := node.AgentCalls.AnswerAgentRequest(context.Background(), refusal)
			return err
		})
	}()
	synctest.Wait()
}

// The server keeps a registered service that has only TTL checks, unless it has a node port or its node has registered
// it. The node gets every other service in its assignments.
func TestKept_OnlyAServiceWithNothingButTTLChecks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name         string
		change       func(*model.RegisterServiceInput)
		isByNode     bool
		wantAssigned bool
	}{
		{name: "only a TTL check", change: func(*model.RegisterServiceInput) {}},
		{
			name: "also a TCP check",
			change: func(input *model.RegisterServiceInput) {
				input.Checks = append(input.Checks, model.Check{Name: "port", Kind: model.TCPCheck})
			},
			wantAssigned: true,
		},
		{name: "no check", change: func(input *model.RegisterServiceInput) { input.Checks = nil }, wantAssigned: true},
		{
			name:         "a node port",
			change:       func(input *model.RegisterServiceInput) { input.Publish = &model.Published{Protocol: model.TCP} },
			wantAssigned: true,
		},
		{
			name:         "registered by its node",
			change:       func(input *model.RegisterServiceInput) { input.RegisterWhenStable = nil },
			isByNode:     true,
			wantAssigned: true,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				node, _ := openWithCheckedInstance(t)
				input, caller := reportingDB(node, time.Hour), fixture.Ctx
				test.change(&input)
				if test.isByNode {
					key := model.CreateAccessKeyInput{Name: "n1", Role: model.NodeAgent}
					key.Scope = &model.KeyScope{Nodes: []string{"n1"}}
					caller = newCaller(t, node.Server, key)
				}

				registerAs(t, node.Server, caller, input)

				wantAssigned(t, node, test.wantAssigned)
			})
		})
	}
}

// Each step in the life of a kept service is one commit, which also changes its entry. So a lookup right after the
// mutation shows the result. The node has no work, and needs no agent for any step.
func TestKept_EachStepIsOneCommitWithoutTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, _ := openWithCheckedInstance(t)
		report := func(status model.CheckStatus) func() {
			return func() {
				input := model.ReportCheckInput{ServiceID: "db", Check: "alive", Status: status}
				fixture.NoError(t, fixture.ErrOf(node.ReportCheck(fixture.Ctx, input)))
			}
		}
		maintain := func(end bool) func() {
			return func() { setMaintenance(t, node.Server, model.SetMaintenanceInput{ServiceID: "db", End: end}) }
		}
		relocate := func() { update(t, node.Server, model.UpdateServiceInput{ID: "db", Port: new(dbPort + 1)}) }
		remove := func() { fixture.NoError(t, fixture.ErrOf3(node.RemoveService(fixture.Ctx, "db"))) }
		synctest.Sleep(time.Second + time.Millisecond) // the steps lie between two sweeps, which store problems
		desiredRevision := node.Fleet.DesiredRevision(node.TheNode)

		for _, step := range []struct {
			name        string
			act         func()
			wantCommits int64
			wantInFeed  bool
		}{
			{name: "register", act: func() { register(t, node.Server, reportingDB(node, time.Hour)) }, wantCommits: 1},
			{name: "first report", act: report(model.CheckOK), wantCommits: 1, wantInFeed: true},
			{name: "unchanged report", act: report(model.CheckOK), wantInFeed: true},
			{name: "failure", act: report(model.CheckCritical), wantCommits: 1},
			{name: "recovery", act: report(model.CheckOK), wantCommits: 1, wantInFeed: true},
			{name: "maintenance", act: maintain(false), wantCommits: 1},
			{name: "end of the maintenance", act: maintain(true), wantCommits: 1, wantInFeed: true},
			{name: "another port", act: relocate, wantCommits: 1, wantInFeed: true},
			{name: "removal", act: remove, wantCommits: 1},
		} {
			before := node.Stats().Commits

			step.act()

			fixture.Equal(t, "entry after: "+step.name, step.wantInFeed, len(fixture.Entries(t, node.Server, "db")) > 0)
			synctest.Sleep(50 * time.Millisecond)
			fixture.Equal(t, "commits of: "+step.name, step.wantCommits, node.Stats().Commits-before)
		}
		fixture.Equal(t, "status", model.ServiceRemoved, node.Service("svc-1").Status)
		fixture.Equal(t, "desired revision of the node", desiredRevision, node.Fleet.DesiredRevision(node.TheNode))
	})
}

// The OK of a program must not publish its successor, which may not have started. So a restart of the instance and a
// reboot of the node discard the results, also if the instance never ceases to be RUNNING. A restart of the agent or of
// the server leaves the program running, and discards nothing.
func TestKept_ANewProgramHasToReportAgain(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name       string
		act        func(*testing.T, *fixture.Host, fixture.Setup)
		wantInFeed bool
	}{
		{
			name: "the instance restarts",
			act: func(t *testing.T, node *fixture.Host, _ fixture.Setup) {
				node.ReportStatus(t, model.Stopped)
				fixture.NoError(t, fixture.ErrOf3(node.Fleet.StartInstance(fixture.Ctx, node.TheInstance.ID)))
				node.ReportStatus(t, model.Running)
			},
		},
		{
			name: "the node reboots",
			act:  func(t *testing.T, node *fixture.Host, _ fixture.Setup) { registerAgain(t, node, "second boot") },
		},
		{
			name: "the node reboots while it is pruned",
			act: func(t *testing.T, node *fixture.Host, _ fixture.Setup) {
				time.Sleep(10 * time.Minute)
				fixture.Equal(t, "status on a pruned node", model.ServiceLost, node.Service("svc-1").Status)
				registerAgain(t, node, "second boot")
			},
		},
		{
			name: "the node returns after it was pruned",
			act: func(t *testing.T, node *fixture.Host, _ fixture.Setup) {
				time.Sleep(10 * time.Minute)
				wantInFeed(t, node, false)
				registerAgain(t, node, "first boot")
			},
			wantInFeed: true,
		},
		{
			name:       "the agent restarts",
			act:        func(t *testing.T, node *fixture.Host, _ fixture.Setup) { registerAgain(t, node, "first boot") },
			wantInFeed: true,
		},
		{
			name: "the server restarts",
			act: func(t *testing.T, node *fixture.Host, setup fixture.Setup) {
				restartAfterDowntime(t, node.Server, setup, time.Minute)
			},
			wantInFeed: true,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				node, setup := openWithCheckedInstance(t)
				db := registerHealthyDB(t, node, time.Hour)

				test.act(t, node, setup)
				sleepWithHeartbeats(t, node, 5*time.Second)

				wantInFeed(t, node, test.wantInFeed)
				if !test.wantInFeed {
					fixture.WantService(t, node, db.ID, model.ServiceDeploying, model.HealthUnknown)
				}
				reportAlive(t, node.Server, db.ID)
				wantInFeed(t, node, true)
			})
		})
	}
}

// A failure that is reported while the node is pruned is stored, and keeps the service out of the feed when the node
// returns.
func TestKept_AReportCountsWhileItsNodeIsLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, setup := openWithCheckedInstance(t)
		db := registerHealthyDB(t, node, time.Hour)
		time.Sleep(10 * time.Minute)

		failure := model.ReportCheckInput{ServiceID: db.ID, Check: "alive", Status: model.CheckCritical}
		fixture.NoError(t, fixture.ErrOf(node.ReportCheck(fixture.Ctx, failure)))
		fixture.WantService(t, node, db.ID, model.ServiceLost, model.HealthBad)
		restartAfterDowntime(t, node.Server, setup, time.Second)
		registerAgain(t, node, "first boot")
		sleepWithHeartbeats(t, node, 5*time.Second)

		fixture.WantService(t, node, db.ID, model.ServiceRunning, model.HealthBad)
		wantInFeed(t, node, false)
	})
}

// A TTL expires on time while its node is connected. An agent that takes no requests shows that by its next heartbeat.
func TestKept_ATTLExpiresWhileItsNodeIsConnected(t *testing.T) {
	t.Parallel()
	for name, takesRequests := range map[string]bool{"the agent answers": true, "it only sends heartbeats": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				node, _ := openWithCheckedInstance(t)
				if takesRequests {
					connectAgent(t, node, func() bool { return false })
				}
				db := registerHealthyDB(t, node, leaseTTL)

				sleepWithHeartbeats(t, node, leaseTTL-time.Second)
				wantHealth(t, node.Server, db.ID, model.HealthOK)
				sleepWithHeartbeats(t, node, 4*time.Second)

				wantHealth(t, node.Server, db.ID, model.HealthBad)
				wantInFeed(t, node, false)
			})
		})
	}
}

// A program can't report while its node is cut off, so its TTL doesn't expire then, and begins again when the node
// returns. Otherwise a cut cable would empty the feed before partition protection begins.
func TestKept_ATTLWaitsForItsNode(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name         string
		ttl, silence time.Duration
	}{
		{name: "the TTL passes during a long silence", ttl: 10 * time.Second, silence: 2 * time.Minute},
		{name: "the TTL passes between two heartbeats", ttl: 5 * time.Second, silence: 8 * time.Second},
		{name: "the TTL passes just after the silence", ttl: 30 * time.Second, silence: 28 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				node, _ := openWithCheckedInstance(t)
				cutUntil := time.Now().Add(test.silence)
				connectAgent(t, node, func() bool { return time.Now().Before(cutUntil) })
				db := registerHealthyDB(t, node, test.ttl)

				time.Sleep(test.silence)
				sleepWithHeartbeats(t, node, test.ttl-time.Second)
				wantHealth(t, node.Server, db.ID, model.HealthOK)
				wantInFeed(t, node, true)

				sleepWithHeartbeats(t, node, 4*time.Second)
				wantHealth(t, node.Server, db.ID, model.HealthBad)
			})
		})
	}
}

// An update of its checks moves a service from the server to its node, or back. It keeps its results and its entry.
func TestKept_ChangesSidesWithoutLeavingTheFeed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, _ := openWithCheckedInstance(t)
		db := registerHealthyDB(t, node, time.Minute)
		alive, port := db.Checks[0], model.Check{Name: "port", Kind: model.TCPCheck}

		before := node.Fleet.DesiredRevision(node.TheNode)
		update(t, node.Server, model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{alive, port}})
		sleepWithHeartbeats(t, node, 2*time.Minute) // the TTL is the node's business
		wantAssigned(t, node, true)
		wantInFeed(t, node, true)
		fixture.Equal(t, "the node is told to begin", true, node.Fleet.DesiredRevision(node.TheNode) > before)

		before = node.Fleet.DesiredRevision(node.TheNode)
		update(t, node.Server, model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{alive}})
		sleepWithHeartbeats(t, node, 30*time.Second)
		wantAssigned(t, node, false)
		wantInFeed(t, node, true)
		fixture.Equal(t, "the node is told to stop", true, node.Fleet.DesiredRevision(node.TheNode) > before)

		sleepWithHeartbeats(t, node, time.Minute)
		wantInFeed(t, node, false)
	})
}

// A TTL check that an update adds is UNKNOWN until its first report. The other checks keep their results.
func TestKept_AnAddedCheckWaitsForItsFirstReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, _ := openWithCheckedInstance(t)
		db := registerHealthyDB(t, node, time.Hour)
		added := model.Check{Name: "synced", Kind: model.TTLCheck, Interval: time.Hour}

		update(t, node.Server, model.UpdateServiceInput{ID: db.ID, Checks: []model.Check{db.Checks[0], added}})
		synctest.Sleep(time.Second)
		fixture.WantService(t, node, db.ID, model.ServiceRunning, model.HealthUnknown)
		wantInFeed(t, node, false)

		report := model.ReportCheckInput{ServiceID: db.ID, Check: added.Name, Status: model.CheckOK}
		fixture.NoError(t, fixture.ErrOf(node.ReportCheck(fixture.Ctx, report)))
		wantInFeed(t, node, true)
	})
}

// The agents of release 0.12.0 have checked all services in instances, and go on until they fetch their assignments.
// The results that they have reported hold, and what they report later changes nothing.
func TestKept_TakesOverFromAnAgentWithoutChangingTheFeed(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		stored, reportedLater model.CheckStatus
		health                model.ServiceHealth
	}{
		{stored: model.CheckOK, health: model.HealthOK, reportedLater: model.CheckCritical},
		{stored: model.CheckCritical, health: model.HealthBad, reportedLater: model.CheckOK},
	} {
		t.Run(string(test.stored), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				node, setup := openWithCheckedInstance(t)
				input := reportingDB(node, time.Minute)
				input.Checks[0].Name = "c"
				db := register(t, node.Server, input)
				restartAfterDowntime(t, node.Server, fixture.Setup{Dir: setup.Dir}, 0) // this server runs no checks
				fixture.Commit(t, node.ControlPlane, func(v state.View, w *state.Writes) error {
					reported := v.Service(db.ID).Clone()
					reported.Status, reported.Health, reported.StartedAt = model.ServiceRunning, test.health, &db.CreatedAt
					reported.CheckResults = []model.CheckResult{{Name: "c", Status: test.stored, Since: &db.CreatedAt}}
					w.AssignService(reported, "reported by its node")
					return nil
				})
				sleepWithHeartbeats(t, node, 2*time.Second)

				restartAfterDowntime(t, node.Server, setup, time.Hour)
				reportCheckFromNode(t, node, db, test.reportedLater)

				for range 50 {
					wantInFeed(t, node, test.stored == model.CheckOK)
					sleepWithHeartbeats(t, node, time.Second)
				}
				fixture.WantService(t, node, db.ID, model.ServiceRunning, test.health)
				wantAssigned(t, node, false)
			})
		})
	}
}

// A lease is a service with RemoveAfter. One that the server keeps may have recovered while its node is silent. So its
// failure counts only while that node sends heartbeats.
func TestKept_ALeaseWaitsForItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, _ := openWithCheckedInstance(t)
		input := reportingDB(node, leaseTTL)
		input.RemoveAfter = leaseRemoveAfter
		lease := register(t, node.Server, input) // nobody ever reports
		sleepWithHeartbeats(t, node, leaseTTL+3*time.Second)
		wantHealth(t, node.Server, lease.ID, model.HealthBad)

		time.Sleep(2 * leaseRemoveAfter) // without heartbeats
		fixture.Equal(t, "status on a silent node", model.ServiceRunning, node.Service(lease.ID).Status)

		sleepWithHeartbeats(t, node, leaseRemoveAfter+30*time.Second)
		fixture.Equal(t, "status after the node's return", model.ServiceRemoved, node.Service(lease.ID).Status)
	})
}

// A restart discards only passing results. A failed or overdue TTL check stays so until a report ends that.
func TestKept_AFailureOutlastsARestart(t *testing.T) {
	t.Parallel()
	failures := map[string]func(*testing.T, *fixture.Host, model.ServiceID){
		"reported": func(t *testing.T, node *fixture.Host, id model.ServiceID) {
			report := aliveReport(id)
			report.Status = model.CheckCritical
			fixture.NoError(t, fixture.ErrOf(node.ReportCheck(fixture.Ctx, report)))
		},
		"overdue": func(t *testing.T, node *fixture.Host, _ model.ServiceID) { sleepWithHeartbeats(t, node, 3*time.Minute) },
	}
	restarts := map[string]func(*testing.T, *fixture.Host){
		"instance": func(t *testing.T, node *fixture.Host) {
			fixture.NoError(t, fixture.ErrOf3(node.Fleet.RestartInstance(fixture.Ctx, node.TheInstance.ID)))
			node.ReportStatus(t, model.Running)
		},
		"node": func(t *testing.T, node *fixture.Host) { registerAgain(t, node, "second boot") },
	}
	for failure, fail := range failures {
		for restarted, restart := range restarts {
			t.Run(failure+" "+restarted, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					node, _ := openWithCheckedInstance(t)
					db := registerHealthyDB(t, node, time.Minute)
					fail(t, node, db.ID)

					restart(t, node)
					sleepWithHeartbeats(t, node, 5*time.Second)

					fixture.WantService(t, node, db.ID, model.ServiceRunning, model.HealthBad)
					reportAlive(t, node.Server, db.ID)
					wantInFeed(t, node, true)
				})
			})
		}
	}
}

// The same holds if the node runs the checks, and forgets their results. A deployed service starts afresh.
func TestRegistered_AFailedTTLOutlastsARestartOnItsNode(t *testing.T) {
	t.Parallel()
	checks := []model.Check{{Name: "c", Kind: model.TTLCheck, Interval: time.Hour}, {Name: "up", Kind: model.TCPCheck}}
	for _, isRegistered := range []bool{true, false} {
		node, _ := openWithCheckedInstance(t)
		var service *model.Service
		wantHealthAfter := model.HealthUnknown
		if isRegistered {
			input := reportingDB(node, time.Hour)
			input.Checks, wantHealthAfter = checks, model.HealthBad
			service = register(t, node.Server, input)
		} else {
			service = node.Deploy(t, func(in *model.DeployServiceInput) { in.Checks = checks })
		}
		reportCheckFromNode(t, node, service, model.CheckCritical)

		fixture.NoError(t, fixture.ErrOf3(node.Fleet.RestartInstance(fixture.Ctx, node.TheInstance.ID)))
		node.ReportStatus(t, model.Running)
		afresh := fixture.ServiceReport(service, model.ServiceRunning, model.HealthUnknown)
		afresh.Checks = []model.CheckResult{{Name: "c", Status: model.CheckUnknown}, {Name: "up", Status: model.CheckOK}}
		node.ReportStatus(t, model.Running, afresh)

		fixture.WantService(t, node, service.ID, model.ServiceRunning, wantHealthAfter)
		reportCheckFromNode(t, node, service, model.CheckOK)
		fixture.WantService(t, node, service.ID, model.ServiceRunning, model.HealthOK)
	}
}
