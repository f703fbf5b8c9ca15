package graph_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// editable is a kind of object whose update takes ifVersion. In its mutations, %s stands for that argument.
type editable struct {
	name   string
	object string   // the query for the object
	create string   // a mutation
	edits  []string // mutations, each of which changes a setting
	remove string   // a mutation
}

func editables() []editable {
	return []editable{
		{
			name:   "a service",
			object: `service(id: "db")`,
			create: `registerService(input: {name: "db", address: "127.0.0.5", port: 1,
				checks: [{name: "up", kind: TTL, interval: "5s"}]})`,
			edits: []string{
				`updateService(input: {id: "db", port: 2, %s})`,
				`updateService(input: {id: "db", address: "127.0.0.6", %s})`,
				`updateService(input: {id: "db", nodeId: "n1", %s})`,
				`updateService(input: {id: "db", setLabels: {team: "a"}, %s})`,
				`updateService(input: {id: "db", checks: [{name: "up", kind: TTL, interval: "6s"}], %s})`,
				`setMaintenance(input: {serviceId: "db", duration: "1h", %s})`,
				`setMaintenance(input: {serviceId: "db", reason: "disk", keepEnd: true, %s})`,
			},
			remove: `removeService(input: {id: "db"})`,
		},
		{
			name:   "an instance",
			object: `instance(id: "box")`,
			create: `launchInstance(input: {name: "box", type: NANO})`,
			edits: []string{
				`updateInstance(input: {id: "box", memLimitMb: 99, %s})`,
				`updateInstance(input: {id: "box", restart: ALWAYS, %s})`,
				`updateInstance(input: {id: "box", protected: true, %s})`,
				`updateInstance(input: {id: "box", protected: false, stopGrace: "1m", %s})`,
				`updateInstance(input: {id: "box", setLabels: {team: "a"}, %s})`,
				`updateInstance(input: {id: "box", hosts: [{host: "a.internal", port: 80}], %s})`,
				`updateInstance(input: {id: "box", hosts: [{host: "a.internal", logins: ["ann:one"]}], %s})`,
				`updateInstance(input: {id: "box", removeHosts: ["a.internal"], %s})`,
			},
			remove: `terminateInstance(input: {id: "box"})`,
		},
		{
			name:   "the domain of an app",
			object: `host(id: "a.internal")`,
			create: `deployApp(input: {name: "web", command: ["serve"], port: 80, hosts: [{host: "a.internal"}]})`,
			edits: []string{
				`deployApp(input: {name: "web", hosts: [{host: "a.internal", logins: ["ann:one"], %s}]})`,
				`deployApp(input: {name: "web", hosts: [{host: "a.internal", logins: ["ann:two"], %s}]})`,
				`deployApp(input: {name: "web", hosts: [{host: "a.internal", rateLimit: "9/1m", %s}]})`,
			},
			remove: `deployApp(input: {name: "web", removeHosts: ["a.internal"]})`,
		},
		{
			name:   "the domain of an instance",
			object: `host(id: "a.internal")`,
			create: `launchInstance(input: {name: "box", type: NANO, hosts: [{host: "a.internal", port: 80}]})`,
			edits:  []string{`updateInstance(input: {id: "box", hosts: [{host: "a.internal", port: 81, %s}]})`},
			remove: `updateInstance(input: {id: "box", removeHosts: ["a.internal"]})`,
		},
		{
			name:   "the domain of the console",
			object: `host(id: "ops.internal")`,
			create: `setConsoleHost(input: {name: "ops.internal"})`,
			edits:  []string{`setConsoleHost(input: {name: "ops.internal", allowFrom: ["192.0.2.1"], %s})`},
			remove: `setConsoleHost(input: {name: ""})`,
		},
		{
			name:   "a job",
			object: `job(name: "report")`,
			create: `createJob(input: {job: {name: "report", image: "minimal", command: ["a"], schedule: "@every 1m"}})`,
			edits: []string{
				`createJob(input: {job: {name: "report", image: "minimal", command: ["a"], env: {A: "1"}}, replace: true, %s})`,
				`createJob(input: {job: {name: "report", image: "minimal", command: ["a"], env: {A: "2"}}, replace: true, %s})`,
			},
			remove: `removeJob(input: {name: "report"})`,
		},
	}
}

func (e editable) version(t *testing.T, c *cluster) string {
	t.Helper()
	answer := c.mustExecute(t, `{ object: `+e.object+` { settingsVersion } }`)
	return jsonValueAt(t, answer, "object.settingsVersion")
}

func withVersion(mutation, version string) string {
	return fmt.Sprintf(mutation, fmt.Sprintf("ifVersion: %q", version))
}

// Each change of a setting gives the object another version, so an update that has read the previous one is refused.
func TestIfVersion_RefusesAnUpdateOfOlderSettings(t *testing.T) {
	t.Parallel()
	for _, kind := range editables() {
		t.Run(kind.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				c.mustMutate(t, kind.create)
				for _, edit := range kind.edits {
					outdated := kind.version(t, c)
					c.mustMutate(t, withVersion(edit, outdated))
					revision := c.revision()

					got := c.execute(t, "mutation {"+withVersion(kind.edits[0], outdated)+"{ revision } }", nil)

					refusal := wantErrorCode(t, got, model.Conflict)
					wantContains(t, fmt.Sprint(refusal.Extensions["field"]), "ifVersion")
					wantEqual(t, "the revision", revision, c.revision())
				}
			})
		})
	}
}

// Within two minutes, the instance starts, the check misses its report, the domain becomes ready and the job runs.
func TestIfVersion_IgnoresHealthAndProgress(t *testing.T) {
	t.Parallel()
	for _, kind := range editables() {
		t.Run(kind.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				c.mustMutate(t, kind.create)
				version, revision := kind.version(t, c), c.revision()

				c.runFor(t, 2*time.Minute)

				if c.revision() == revision {
					t.Fatal("nothing has happened, so the test proves nothing")
				}
				c.mustMutate(t, withVersion(kind.edits[0], version))
			})
		})
	}
}

func TestIfVersion_NeverCreatesARemovedObjectAgain(t *testing.T) {
	t.Parallel()
	for _, kind := range editables() {
		t.Run(kind.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				c.mustMutate(t, kind.create)
				version := kind.version(t, c)
				c.mustMutate(t, kind.remove)
				synctest.Wait() // for the commits that follow in the background
				revision := c.revision()

				got := c.execute(t, "mutation {"+withVersion(kind.edits[0], version)+"{ revision } }", nil)

				if len(got.Errors) == 0 {
					t.Error("the update was accepted")
				}
				wantEqual(t, "the revision", revision, c.revision())
			})
		})
	}
}

// The version of a job or a service depends on its command or its checks, which a VIEWER must not be able to guess.
func TestSettingsVersion_IsHiddenFromAViewerWhereArgumentsAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.deployExampleProjects(t, "shop")

		c.caller = model.Principal{Name: "viewer", Role: model.Viewer}

		wantJSON(t, "the versions", `{"job":{"settingsVersion":"[hidden]"},"service":{"settingsVersion":"[hidden]"}}`,
			c.mustExecute(t, `{ job(name: "shop/clean") { settingsVersion } service(id: "svc-1") { settingsVersion } }`))
	})
}

func TestHostInput_AUserAloneKeepsThePassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, domain := newCluster(t), editable{object: `host(id: "a.internal")`}
		const setLogins = `deployApp(input: {name: "web", hosts: [{host: "a.internal", logins: [%s]}]})`
		c.mustMutate(t, `deployApp(input: {name: "web", command: ["serve"], port: 80})`)
		c.mustMutate(t, fmt.Sprintf(setLogins, `"ann:secret"`))
		withAnn := domain.version(t, c)

		c.mustMutate(t, fmt.Sprintf(setLogins, `"ann", "bob:other"`))
		wantJSON(t, "the users", `{"host":{"users":["ann","bob"]}}`, c.mustExecute(t, `{ host(id: "a.internal") { users } }`))
		c.mustMutate(t, fmt.Sprintf(setLogins, `"ann"`))
		wantEqual(t, "the version, which covers the password", withAnn, domain.version(t, c))

		got := c.execute(t, "mutation {"+fmt.Sprintf(setLogins, `"ann", "hunter2"`)+"{ revision } }", nil)
		wantNotContains(t, wantErrorCode(t, got, model.Invalid).Message, "hunter2")
	})
}

func TestCreateJob_KeepsTheVariablesThatItNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		const job = `name: "report", image: "minimal", command: ["a"]`
		c.mustMutate(t, `createJob(input: {job: {`+job+`, env: {KEPT: "1", CHANGED: "2", DROPPED: "3"}}})`)

		c.mustMutate(t, `createJob(input: {job: {`+job+`, env: {CHANGED: "4"}}, keepEnv: ["KEPT", "CHANGED"], replace: true})`)

		// Without replace, the server accepts only the settings that the job has.
		c.mustMutate(t, `createJob(input: {job: {`+job+`, env: {KEPT: "1", CHANGED: "4"}}})`)
		got := c.execute(t, `mutation { createJob(input: {job: {`+job+`}, keepEnv: ["DROPPED"], replace: true}) { revision } }`, nil)
		wantErrorCode(t, got, model.Invalid)
	})
}

func TestSetMaintenance_KeepsItsEndOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		const until = `{ service(id: "db") { maintenance { until } } }`
		c.mustMutate(t, `registerService(input: {name: "db", address: "127.0.0.5", port: 1})`)
		c.mustMutate(t, `setMaintenance(input: {serviceId: "db", reason: "dsik", duration: "48h"})`)
		before := c.mustExecute(t, until)
		c.runFor(t, 5*time.Second)

		c.mustMutate(t, `setMaintenance(input: {serviceId: "db", reason: "disk", keepEnd: true})`)

		wantJSON(t, "the end", before, c.mustExecute(t, until))
		wantContains(t, c.mustExecute(t, `{ service(id: "db") { maintenance { reason } } }`), "disk")
	})
}

// A program reads a check, shortens its interval, and sends all fields back.
func TestUpdateService_ADefaultTimeoutFollowsAShorterInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		const update = `updateService(input: {id: "db", checks: [{name: "up", kind: TCP, interval: %q, timeout: %q}]})`
		const timeout = `{ service(id: "db") { checks { timeout } } }`
		c.mustMutate(t, `registerService(input: {name: "db", address: "127.0.0.5", port: 1, checks: [{name: "up", kind: TCP}]})`)

		c.mustMutate(t, fmt.Sprintf(update, "3s", "5s"))
		wantContains(t, c.mustExecute(t, timeout), `"3s"`)
		c.mustMutate(t, fmt.Sprintf(update, "2s", "3s"))
		wantContains(t, c.mustExecute(t, timeout), `"2s"`)

		c.mustMutate(t, fmt.Sprintf(update, "10s", "8s")) // a timeout that somebody has chosen
		wantErrorCode(t, c.execute(t, "mutation {"+fmt.Sprintf(update, "3s", "8s")+"{ revision } }", nil), model.Invalid)
	})
}

func TestDeployApp_LeavesAnAppStoppedForDomainsAndBackups(t *testing.T) {
	tier.Require(t, tier.Full)
	for change, wantStatus := range map[string]string{
		`removeHosts: ["shop.internal"]`:              "STOPPED",
		`hosts: [{host: "b.internal"}]`:               "STOPPED",
		`backupKeep: 3`:                               "STOPPED",
		`removeHosts: ["shop.internal"], replicas: 1`: "RUNNING",
		`hosts: [{host: "b.internal"}], port: 80`:     "RUNNING",
		``: "RUNNING",
	} {
		t.Run(change, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				c.deployExampleProjects(t, "shop")
				c.mustMutate(t, `stopApp(input: {id: "shop/web"})`)
				c.runFor(t, 20*time.Second)

				c.mustMutate(t, `deployApp(input: {project: "shop", name: "web", `+change+`})`)
				c.runFor(t, 20*time.Second)

				wantJSON(t, "the app", `{"app":{"status":"`+wantStatus+`"}}`, c.mustExecute(t, `{ app(id: "shop/web") { status } }`))
			})
		})
	}
}

func TestPlanApp_DoesNotWarnOfADetachedSecretVariable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.mustMutate(t, `setSecret(input: {name: "token", generate: true})`)
		c.mustMutate(t, `deployApp(input: {name: "web", command: ["serve"], runtime: {namedSecrets: [{name: "token"}],
			secretEnv: [{variable: "A", name: "token"}, {variable: "B", name: "token"}]}})`)

		plan := c.mustExecute(t, `{ planApp(input: {name: "web", runtime: {secretEnv: [{variable: "A", name: "token"}]}}) {
			release warnings { code } } }`)

		wantJSON(t, "the plan", `{"planApp":{"release":2,"warnings":[]}}`, plan)
	})
}
