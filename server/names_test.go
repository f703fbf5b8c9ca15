package server_test

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// idPaths returns the paths of all values of type ID in an argument.
func idPaths(schema *ast.Schema, path string, of *ast.Type) (paths []string) {
	if of.Name() == "ID" {
		return []string{path}
	}
	for _, f := range schema.Types[of.Name()].Fields {
		paths = append(paths, idPaths(schema, path+"."+f.Name, f.Type)...)
	}
	return paths
}

// nameless matches the paths of ids without another name: the id of a node is its name, join tokens have none, and
// agents report by id. The names of apps, hosts and secrets are unique, so they need none of these checks. The log of
// an app has many replicas of one name. The id of a group contains its name.
var nameless = regexp.MustCompile(
	`\.(nodeId|uid|to|from|accept)$|^(node|\w+Node|revokeJoinToken|reportInstances|reportIngress|reportPaths|host|secret|app|apps|appChanges|appLogs|appSettings|planRollback|planAppRemoval|\w+App|\w+Rollout|planDrain|planDataMoves|planNodeRecovery|launchOneOff|rehearsal|rehearsalLog|cancelRehearsal|cancelOperation|pruneBackups|serviceGroups|retiredServices|\w*[vV]olumeJob)\.`)

// refusesScopes matches the paths that take names, but no key with a scope. Their own tests use names.
var refusesScopes = regexp.MustCompile(`^(reach|(move|recover|backUp|restore|clone)Instance)\.`)

// ofMaintenances matches the paths that need a maintenance, which has no name. Their own tests use names of services.
var ofMaintenances = regexp.MustCompile(`^(maintenances|endMaintenance)\.`)

// namedCall is an operation with a %q for a name. Its answer contains the id of the named object.
type namedCall struct{ kind, operation string }

func namedCalls() map[string]namedCall {
	calls := map[string]namedCall{}
	add := func(path, kind, operation, arguments, selection string) {
		field, _, _ := strings.Cut(path, ".")
		calls[path] = namedCall{kind, fmt.Sprintf("%s { %s(%s) { %s } }", operation, field, arguments, selection)}
	}
	for kind, verbs := range map[string]string{
		"instance": "start stop restart adopt terminate", "service": "start stop restart update remove",
		"accessKey": "revoke rotate grant",
	} {
		for verb := range strings.FieldsSeq(verbs) {
			add(verb+strings.ToUpper(kind[:1])+kind[1:]+".input.id", kind, "mutation", "input: {id: %q}", kind+" {id}")
		}
	}
	for _, kind := range []string{"instance", "service"} {
		add(kind+".id", kind, "query", "id: %q", "id")
		add(kind+"Logs.id", kind, "subscription", "id: %q", "text")
		add("healthChanges.filter."+kind+"Id", kind, "subscription",
			"filter: {kinds: "+strings.ToUpper(kind)+", "+kind+"Id: %q}", "objectId")
	}
	const host, inInstance = "service { instanceId }", "filter: {instanceId: %q}"
	add("updateInstance.input.id", "instance", "mutation", `input: {id: %q, restart: NEVER}`, "instance { id }")
	add("labelInstance.input.id", "instance", "mutation", `input: {id: %q, set: {a: "b"}}`, "instance { id }")
	add("deployService.input.instanceId", "instance", "mutation",
		`input: {instanceId: %q, name: "x", command: "x"}`, host)
	add("registerService.input.instanceId", "instance", "mutation", `input: {instanceId: %q, name: "x"}`, host)
	add("setMaintenance.input.serviceId", "service", "mutation", `input: {serviceId: %q}`, "services { id }")
	add("setMaintenance.input.serviceIds", "service", "mutation", `input: {serviceIds: [%q]}`, "services { id }")
	add("planMaintenance.input.serviceId", "service", "query", `input: {serviceId: %q}`, "services { id }")
	add("planMaintenance.input.serviceIds", "service", "query", `input: {serviceIds: [%q]}`, "services { id }")
	add("planInstanceTermination.input.ids", "instance", "query", `input: {ids: [%q]}`, "instances { id }")
	add("terminateInstances.input.ids", "instance", "mutation", `input: {ids: [%q]}`, "instances { id }")
	add("planServiceRemoval.input.ids", "service", "query", `input: {ids: [%q]}`, "services { id }")
	add("removeServices.input.ids", "service", "mutation",
		`input: {ids: [%q], acknowledge: ["INSTANCE_TERMINATED"]}`, "services { id }")
	add("reportCheck.input.serviceId", "service", "mutation", `input: {serviceId: %q, check: "x", status: OK}`, host)
	add("services.filter.instanceId", "instance", "query", inInstance, "edges { node { instanceId } }")
	add("serviceChanges.filter.instanceId", "instance", "subscription", inInstance, host)
	add("changes.objectId", "service", "query", "objectId: %q", "edges { node { objectId } }")
	add("why.id", "service", "query", "id: %q", "subjectId")
	add("usageHistory.id", "service", "query", "id: %q", "step")
	add("timeline.filter.objectId", "service", "query", "filter: {objectId: %q}", "edges { node { change { objectId } } }")
	add("auditLog.filter.key", "accessKey", "query", "filter: {key: %q}", "edges { node { key } }")
	add("auditLog.filter.target", "accessKey", "query", "filter: {target: %q}", "edges { node { target } }")
	return calls
}

// create returns the id of a new object. An instance and a service are created together, with the same name.
func (w *accessCluster) create(kind, name, node string) string {
	w.t.Helper()
	if kind == "accessKey" {
		w.keys[name] = w.must(admin, fmt.Sprintf(
			`mutation { createAccessKey(input: {name: %q, role: ADMIN}) { text } }`,
			name), "createAccessKey", "text")
		w.must(name, `mutation { createJoinToken(input: {}) { revision } }`) // for the audit log
		return idOf(w.keys[name])
	}
	return w.must(admin, fmt.Sprintf(`mutation { deployService(input: {name: %q, type: NANO, nodeId: %q, command: "x"})
		{ service { service: id, instance: instanceId } } }`, name, node), "deployService", "service", kind)
}

// answer returns the response to an operation, or the first message of a subscription, which stays open.
func (w *accessCluster) answer(caller, operation string) string {
	w.t.Helper()
	if !strings.HasPrefix(operation, "subscription") {
		return w.ask(caller, operation).body
	}
	conn, code := w.open(w.fresh(caller))
	if conn == nil {
		w.t.Fatal(code)
	}
	w.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.WriteJSON(map[string]any{"id": "1", "type": "subscribe", "payload": map[string]string{"query": operation}})
	_, message, err := conn.ReadMessage()
	if err != nil {
		w.t.Fatal(err)
	}
	return string(message)
}

func mentions(text, id string) bool { return regexp.MustCompile(`\b` + id + `\b`).MatchString(text) }

func TestNames_EveryIDOfTheSchemaTakesAName(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	schema, calls, w := apischema.Load(), namedCalls(), newAccessCluster(t)
	for _, definition := range schema.Types {
		for _, field := range definition.Fields {
			for _, argument := range field.Arguments {
				for _, path := range idPaths(schema, field.Name+"."+argument.Name, argument.Type) {
					hasOwnTests := refusesScopes.MatchString(path) || ofMaintenances.MatchString(path)
					if _, ok := calls[path]; !ok && !nameless.MatchString(path) && !hasOwnTests {
						t.Errorf("%s is new: resolve names there, and add it to namedCalls", path)
					}
				}
			}
		}
	}
	w.allowServiceUpdates()
	for path, call := range calls {
		ask := func(caller, name string) string { return w.answer(caller, fmt.Sprintf(call.operation, name)) }
		name := fmt.Sprint("name-", w.next())
		unknown := ask(scopedOperator, name)
		first, second := w.create(call.kind, name, "b1"), w.create(call.kind, name, "b1")
		shared := ask(admin, name)
		isRefused := mentions(shared, "CONFLICT") && mentions(shared, second)
		takesFleet := path == "why.id" || path == "healthChanges.filter.serviceId" // the name stands for all of them
		if !mentions(shared, first) || isRefused == takesFleet {
			t.Errorf("%s with the name of %s and %s: %s", path, first, second, shared)
		}
		if got := ask(scopedOperator, name); got != unknown {
			t.Errorf("%s reveals objects outside of the scope: %s, but without them %s", path, got, unknown)
		}
		caller := scopedOperator // for whom the name is unique
		if call.kind == "accessKey" {
			caller, name = admin, name+"-unique"
		}
		own := w.create(call.kind, name, "a1")
		got := ask(caller, name)
		found := mentions(got, own)
		if strings.HasSuffix(path, "Logs.id") || path == "usageHistory.id" { // they contain no id
			found = got == ask(caller, own) && got != unknown
		}
		if !found || mentions(got, first) {
			t.Errorf("%s with the name of %s: %s", path, own, got)
		}
	}
}

func TestNames_ANewSubscriberGetsThePresentHolder(t *testing.T) {
	t.Parallel()
	w := newAccessCluster(t)
	for _, path := range []string{"healthChanges.filter.instanceId", "serviceChanges.filter.instanceId"} {
		for range 2 {
			id := w.create("instance", "web", "a1")
			if got := w.answer(admin, fmt.Sprintf(namedCalls()[path].operation, "web")); !mentions(got, id) {
				t.Errorf("%s: got %s, want %s", path, got, id)
			}
			w.must(admin, `mutation { removeService(input: {id: "web"}) { revision } }`)
		}
	}
}

func TestNames_ExecAndRegistrarsStayInTheirScope(t *testing.T) {
	t.Parallel()
	w := newAccessCluster(t)
	own, foreign := w.create("instance", "web", "a1"), w.create("instance", "web", "b1")
	for caller, both := range map[string]bool{admin: true, scopedOperator: false} {
		request := model.ExecRequest{Command: []string{"true"}}
		_, err := w.client(w.keys[caller]).Exec(t.Context(), "web", request, client.ExecStreams{})
		if got := fmt.Sprint(err); !mentions(got, own) || mentions(got, foreign) != both {
			t.Errorf("%s got %s", caller, got)
		}
	}
	report := namedCalls()["reportCheck.input.serviceId"].operation
	if got := w.ask(registrar, fmt.Sprintf(report, "web")); got.code != "NOT_FOUND" {
		t.Errorf("outside of the scope: %s", got.body)
	}
	id := w.create("service", "inside", "b1")
	if got := w.ask(registrar, fmt.Sprintf(report, "inside")); !mentions(got.body, id) {
		t.Errorf("inside of the scope: %s", got.body)
	}
}

func TestCursors_EveryListRefusesThoseOfOthers(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newAccessCluster(t)
	began := w.must(admin, `{ serverInfo { cursor } }`, "serverInfo", "cursor")
	if got := w.http(w.fresh(admin), "PUT", "/images/a1", string(tree(t, "a", 1))); got.code != "" {
		t.Fatal(got.body)
	}
	w.must(admin, `mutation { deployApp(input: {name: "a1", replicas: 0, command: "x"}) { revision } }`)
	w.must(admin, `mutation { createJob(input: {job: {name: "a1", app: "a1"}}) { revision } }`)
	w.must(admin, `mutation { setSecret(input: {name: "a1", generate: true}) { revision } }`)
	w.must(admin, `mutation { setConsoleHost(input: {name: "a1.internal"}) { revision } }`)
	eventually(t, "the host has a certificate", func() bool {
		return mentions(w.ask(admin, `{ hostCertificates { edges { node { name } } } }`).body, "a1")
	})
	w.must(admin, `mutation { registerService(input: {
		name: "paused", address: "127.0.0.1", checks: [{name: "alive", kind: TTL, interval: "1h"}]
	}) { revision } }`)
	w.must(admin, `mutation { setMaintenance(input: {serviceId: "paused", reason: "a test"}) { revision } }`)
	w.must(admin, `mutation { setVolumeBackupKey(input: {}) { revision } }`)
	w.must(admin, fmt.Sprintf(`mutation { reportInstances(input: {uid: %q, incarnation: 1, sequence: 99, epoch: "", appliedRevision: 0,
		instances: [], volumes: ["on-a1"], features: ["restic", "volume-tasks", "backup-repair"]}) { revision } }`, w.ids["own uid"]))
	w.must(admin, `mutation { scheduleVolumeBackups(input: {name: "on-a1", every: "1h"}) { revision } }`)
	w.must(admin, `mutation { backUpVolume(input: {name: "on-a1"}) { revision } }`)
	encode := func(key string) string { return base64.RawURLEncoding.EncodeToString([]byte(key)) }
	own, required := map[string]string{}, map[string]string{"difference": fmt.Sprintf("from: {cursor: %q}, ", began)}
	all := []string{"", "nonsense", "abcd", "i-1", encode("garbage"), encode("i-0"), encode("node:"), encode("-1")}
	for _, f := range apischema.Load().Query.Fields {
		if f.Arguments.ForName("after") != nil {
			own[f.Name] = w.must(admin, "{ list: "+f.Name+"("+required[f.Name]+"first: 1) { pageInfo { endCursor } } }",
				"list", "pageInfo", "endCursor")
			all = append(all, own[f.Name])
		}
	}
	for list, valid := range own {
		for _, cursor := range all {
			got := w.ask(admin, fmt.Sprintf("{ %s(%safter: %q) { edges { cursor } } }", list, required[list], cursor))
			if want := map[bool]string{false: "INVALID"}[cursor == valid]; got.code != want {
				t.Errorf("%s after %q: %s", list, cursor, got.body)
			}
		}
	}
}
