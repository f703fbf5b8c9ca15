package server_test

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func (w *projectCluster) launchAs(caller, fields string) string {
	w.t.Helper()
	return w.must(caller, `mutation { launchInstance(input: {type: NANO, `+fields+`}) { instance { id } } }`,
		"launchInstance", "instance", "id")
}

func (w *projectCluster) wantCode(caller string, want model.Code, field string) {
	w.t.Helper()
	if a := w.ask(caller, "mutation { "+field+" { __typename } }"); a.code != string(want) {
		w.t.Errorf("%s: %s, want %q", field, a.body, want)
	}
}

// A team's key reads no file of a node and no secret of another project, by whichever request it tries.
func TestTeam_ReachesNoNodeAndNoOtherProject(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	w := newProjectCluster(t)
	check(t, w.importImage(admin, "private", "content"))
	w.change(admin, `setSecret(input: {name: "only-in-main", generate: true})`)
	privileged := w.launchAs(admin, `project: "shop", name: "vpn", volumes: [{hostPath: "/srv", path: "/srv"},
		{name: "shop.keys", path: "/keys"}]`)
	stopped := w.launchAs(deployer, `name: "idle"`)
	w.report("")
	const service = `name: "a", type: NANO, command: "run"`
	for field, reason := range map[string]string{
		`launchInstance(input: {type: NANO, volumes: {hostPath: "/srv", path: "/a"}})`:  "path=/srv",
		`launchInstance(input: {type: NANO, userNamespace: false})`:                     "system-images",
		`launchInstance(input: {type: NANO, capabilities: "SYS_ADMIN"})`:                "capability=SYS_ADMIN",
		`launchInstance(input: {type: NANO, volumes: {name: "shop.keys", path: "/a"}})`: "vpn, which uses shop.keys",
		`launchInstance(input: {type: NANO, volumes: {name: "data", path: "/a"}})`:      "volume=data",
		`launchInstance(input: {type: NANO, persistent: true})`:                         "set persistent",
		`launchInstance(input: {type: NANO, project: "main"})`:                          "use the project",
		`updateInstance(input: {id: "idle", hosts: {host: "shop.internal"}})`:           "set hosts",
		`restartInstance(input: {id: "vpn"})`:                                           "path=/srv",
		`deployService(input: {name: "a", instanceId: "vpn", command: "run"})`:          "path=/srv",
		`deployService(input: {name: "a", instanceId: "$instance", command: "run"})`:    "belongs to an app",
		`deployService(input: {` + service + `, runtime: {devices: "/dev/sda"}})`:       "device=/dev/sda",
		`deployService(input: {` + service + `, port: 80, publish: {port: 9999}})`:      "port=9999",
		`deployService(input: {` + service + `, deployUrl: "http://192.0.2.1/a", sha256: "` + strings.Repeat("0", 64) +
			`"})`: "deploy-url",
		`registerService(input: {name: "a", address: "192.0.2.1", port: 80,
			registerWhenStable: {cluster: "zebra", protocol: "tcp", service: "db"}})`: "feed=zebra/db",
	} {
		w.refuses(reason, w.own.Replace(field))
	}
	for _, name := range []string{"only-in-main", "main/only-in-main"} {
		w.wantCode(deployer, model.NotFound,
			fmt.Sprintf(`deployService(input: {%s, runtime: {secretEnv: {variable: "A", name: %q}}})`, service, name))
	}
	w.wantCode(deployer, model.NotFound, `registerService(input: {name: "a", instanceId: "idle", port: 80,
		checks: {kind: HTTP, name: "c", headers: {name: "A", secret: "only-in-main"}}})`)
	w.refuses("image=private", `launchInstance(input: {type: NANO, image: "private", queue: true})`)

	w.change(deployer, fmt.Sprintf(`stopInstance(input: {id: %q})`, privileged)) // needs no grant
	w.change(deployer, `stopInstance(input: {id: "idle"})`)
	epoch := w.must(admin, `{ serverInfo { epoch } }`, "serverInfo", "epoch")
	instance, err := w.client(admin).Instance(t.Context(), model.InstanceID(stopped))
	check(t, err)
	w.change(node, fmt.Sprintf(`reportInstances(input: {uid: %q, incarnation: 1, sequence: %d, epoch: %q, appliedRevision: 99999,
		instances: {id: %q, machine: %q, generation: 1, epoch: %[3]q, status: STOPPED}})`,
		w.ids["own uid"], w.next(), epoch, stopped, instance.Machine))
	w.refuses("system-images", `updateInstance(input: {id: "idle", userNamespace: false})`)
}

// The server runs the checks of external services, so a team's key must not choose their address.
func TestTeam_MakesTheServerConnectNowhere(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	w := newProjectCluster(t)
	listen := func() (port int, accepted *atomic.Int32) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		t.Cleanup(func() { _ = listener.Close() })
		accepted = new(atomic.Int32)
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				accepted.Add(1)
				_ = conn.Close()
			}
		}()
		return listener.Addr().(*net.TCPAddr).Port, accepted
	}
	ownPort, ownCalls := listen()
	otherPort, otherCalls := listen()
	const tcp = `checks: {name: "c", kind: TCP, interval: "1s"}`
	w.change(admin, fmt.Sprintf(`registerService(input: {project: "shop", name: "site", address: "127.0.0.1", port: %d, %s})`,
		ownPort, tcp))
	w.change(deployer, fmt.Sprintf(`registerService(input: {name: "job", address: "127.0.0.1", port: %d})`, otherPort))

	for _, field := range []string{
		fmt.Sprintf(`registerService(input: {name: "new", address: "localhost.", port: %d, %s})`, otherPort, tcp),
		fmt.Sprintf(`updateService(input: {id: "site", address: "localhost.", port: %d})`, otherPort),
		fmt.Sprintf(`updateService(input: {id: "job", address: "localhost.", %s})`, tcp),
		`updateService(input: {id: "site", checks: []})`,
	} {
		if a := w.ask(deployer, "mutation { "+field+" { revision } }"); a.code == "" {
			t.Errorf("%s was accepted", field)
		}
	}
	w.refuses("would run its checks", `registerService(input: {name: "new", address: "192.0.2.1", port: 80, `+tcp+`})`)
	w.change(deployer, `updateService(input: {id: "site", setLabels: {tier: "web"}})`)
	w.change(deployer, `setMaintenance(input: {serviceId: "site"})`)

	seen := ownCalls.Load()
	eventually(t, "the server has run its checks again", func() bool { return ownCalls.Load() >= seen+2 })
	w.change(deployer, `removeService(input: {id: "site"})`)
	if calls := otherCalls.Load(); calls > 0 {
		t.Errorf("the server has connected %d times to a port that the key has chosen", calls)
	}
}

// Names, selectors and maintenances count within a project.
func TestTeam_HasItsOwnNames(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	w := newProjectCluster(t)
	instanceNamed := func(caller, name string) string {
		i, _ := w.client(caller).Instance(t.Context(), model.InstanceID(name))
		if i == nil {
			return ""
		}
		return i.Project + " " + string(i.ID)
	}
	own, foreign := w.own.Replace("shop $plain"), w.foreign.Replace("zebra $plain")
	got := []string{
		instanceNamed(deployer, "db"), instanceNamed(deployer, "shop/db"), instanceNamed(operator, "zebra/db"),
		instanceNamed(operator, "db"), "shop " + w.launchAs(deployer, `name: "db", ifMissing: true`),
	}
	if want := []string{own, own, foreign, "", own}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the names find %q, want %q", got, want)
	}
	inMain := w.launchAs(operator, `name: "db", ifMissing: true, labels: {team: "shop"}`)
	if got := instanceNamed(operator, "db"); got != "main "+inMain || strings.HasSuffix(own, inMain) {
		t.Errorf("a bare name finds %q, want the new %s", got, inMain)
	}

	selected := func(caller, plan, fields, list string) string {
		return w.ask(caller, fmt.Sprintf(`{ %s(input: {selector: {team: "shop"} %s}) { %s { project } } }`, plan, fields, list)).body
	}
	for want, body := range map[string]string{
		`"instances":[{"project":"main"}]`:                  selected(operator, "planInstanceTermination", "", "instances"),
		`"instances":[{"project":"shop"}]`:                  selected(operator, "planInstanceTermination", `project: "shop"`, "instances"),
		`"services":[]`:                                     selected(operator, "planServiceRemoval", "", "services"),
		`{"services":[{"project":"shop"}]`:                  selected(deployer, "planServiceRemoval", "", "services"),
		`planMaintenance":{"services":[{"project":"shop"}]`: selected(operator, "planMaintenance", "", "services"),
	} {
		if !strings.Contains(body, want) {
			t.Errorf("%s lacks %s", body, want)
		}
	}
	entry := w.ask(deployer, `{ service(id: "ledger") { registerWhenStable { cluster } } }`).body
	if !strings.Contains(entry, `"cluster":"shop"`) {
		t.Errorf("the default entry is %s", entry)
	}

	// The maintenance of an operator holds through a restart of the team's program, and the team cannot end it.
	w.change(admin, `setMaintenance(input: {serviceId: "shop/ledger"})`)
	w.change(deployer, `removeService(input: {id: "ledger"})`)
	w.change(deployer, `registerService(input: {name: "ledger", address: "192.0.2.7", port: 5432})`)
	held := w.must(deployer, `{ service(id: "ledger") { maintenance { id } } }`, "service", "maintenance", "id")
	w.refuses("an OPERATOR has set", fmt.Sprintf(`endMaintenance(input: {id: %q})`, held))
	w.wantCode(deployer, model.Conflict, `setMaintenance(input: {serviceId: "ledger", end: true})`)
}

// The first object of a project closes it, and down neither removes such an object nor opens the project.
func TestTeam_StaysClosed(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	w := newProjectCluster(t)
	isClosed := func(project string) bool {
		return strings.Contains(w.ask(admin, fmt.Sprintf(`{ project(name: %q) { closed } }`, project)).body, "true")
	}
	w.launchAs(operator, `project: "Pool"`)
	w.change(operator, `registerService(input: {project: "watch", name: "a", address: "192.0.2.1"})`)
	if !isClosed("pool") || !isClosed("watch") {
		t.Error("a new project is open")
	}

	w.change(admin, `applyProject(input: {name: "pool", close: true, apps: {app: {name: "web", image: "shop.web", replicas: 0}}})`)
	removal := w.ask(admin, `mutation { removeProject(input: {name: "pool", volumes: true}) { plan { warnings { code } } } }`)
	if !strings.Contains(removal.body, model.WarnPlainObjectsKept) {
		t.Errorf("the removal says %s", removal.body)
	}
	eventually(t, "the project is removed", func() bool {
		return strings.Contains(w.ask(admin, `{ project(name: "pool") { applied { status } } }`).body, `"applied":null`)
	})
	left := w.ask(admin, `{ instances(filter: {project: "pool", status: PROVISIONING}) { totalCount } }`).body
	if !isClosed("pool") || !strings.Contains(left, `"totalCount":1`) {
		t.Errorf("after its removal, the project is open or has lost its instance: %s", left)
	}
	w.wantCode(admin, model.Conflict, `createAccessKey(input: {name: "heir", role: DEPLOYER, scope: {project: "pool"}})`)
}
