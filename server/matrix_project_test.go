package server_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// deployerCalls has a call of each operation that is open to a DEPLOYER; all others must be FORBIDDEN. A call with
// placeholders is made for both projects. Mutations run in this order.
func deployerCalls() map[string][]string {
	const pasted = `{file: "{name: $project, services: {idle: {image: $project.web, scale: 0}}}", takeOver: true}`
	calls := map[string][]string{
		"query": {
			`whoami`, `deployerOperations`, `serverInfo`, `instanceTypes`, `parseVariables(text: "A=b")`,
			`clusterHealth`, `why`, `alerting`, `nodes`, `node(id: "a1")`, `why(id: "a1")`, `projects`,
			`changes(first: 100)`, `timeline(first: 100)`, `stateAt(time: "2999-01-01T00:00:00Z")`,
			`difference(from: {time: "2001-01-01T00:00:00Z"}, first: 100)`, `storedLayers(digests: [])`,
			`changes(objectId: "$app")`, `timeline(filter: {objectId: "$service"})`, `usageHistory(id: "$app")`,
			`why(id: "$project/web")`, `why(id: "$instance")`, `why(id: "project:$project")`, `why(id: "$project/tidy")`,
			`why(id: "$project.data")`, `instance(id: "$instance")`, `service(id: "$service")`,
			`maintenances`, `maintenances(serviceId: "$service")`, `instance(id: "$plain")`, `service(id: "$external")`,
			`why(id: "$plain")`, `why(id: "$deployed")`, `why(id: "$external")`, `changes(objectId: "$external")`,
			`planInstanceTermination(input: {ids: "$plain"})`, `planServiceRemoval(input: {ids: "$external"})`,
			`planMaintenance(input: {serviceId: "$external"})`,
			`app(id: "$app")`, `app(id: "$project/web")`, `appSettings(id: "$app")`,
			`project(name: "$project")`, `projectMove(name: "$project")`, `projectVariables(project: "$project")`,
			`differingProjectVariables(project: "$project", checksums: {of_$project: "0"})`,
			`host(id: "$project.internal")`, `secret(id: "$project/token")`, `job(name: "$project/tidy")`,
			`image(name: "$project.web")`, `imageTag(name: "$project.web")`, `composeFile(project: "$project")`,
			`volumeRecord(name: "$project.data")`, `volumeJob(id: "$volumeJob")`,
			`fillManifest(volume: "$project.data")`, `fillState(volume: "$project.data")`, `projectFollowing(name: "$project")`,
			`fillConflicts(input: {volume: "$project.data", files: []})`,
			`reach(from: "$app", to: "web:80")`, `reach(from: "shop/web", to: "web.$project.internal:80")`,
			`operations`, `operations(project: "$project")`, `lookUpName(name: "web")`,
			`reachUrl(url: "https://$project.internal")`,
			`planProjectCopy(input: {name: "$project", as: "shop"})`,
			`rehearsal(id: "$project.1")`, `rehearsals(project: "$project")`, `rehearsalLog(id: "$project.1")`,
			`planApp(input: {name: "web", project: "$project", env: {A: "b"}})`, `planRollback(input: {id: "$app", release: 1})`,
			`planProject(input: ` + wholeProject + `)`, `planCompose(input: ` + pasted + `)`,
			`planAppRemoval(input: {id: "$app"})`, `planMutation(name: "removeApp", input: {id: "$app"})`,
			`planMutation(name: "removeProject", input: {name: "$project"})`,
			`planMutation(name: "removeVolume", input: {name: "$project.data"})`,
			`planMutation(name: "restoreVolume", input: {name: "$project.data", stopApps: true})`,
			`planProjectRollback(input: {name: "$project", version: 1})`, `planProjectRemoval(input: {name: "$project"})`,
		},
		"subscription": {
			`overview`, `usageHistory(id: "$app")`, `healthChanges(all: true)`, `healthChanges(all: true, since: "$start")`,
			`instanceLogs(id: "$instance")`, `serviceLogs(id: "$service")`, `appLogs(id: "$app")`,
			`jobLogs(name: "$project/tidy", run: 1)`, `operations(project: "$project")`,
		},
		"mutation": {
			`createSignIn(input: {})`, `closeProject(input: {name: "$project"})`,
			`silenceAlerts(input: {subject: "app/$project/web", duration: "2h"})`,
			`pullImage(input: {reference: "$registry/base", name: "$project.base"})`,
			`cancelVolumeJob(input: {id: "$volumeJob"})`, `backUpVolume(input: {name: "$project.data", requestId: "a"})`,
			`backUpProject(input: {name: "$project", requestId: "b"})`, `verifyVolumeBackup(input: {name: "$project.data"})`,
			`scheduleVolumeBackups(input: {name: "$project.data", every: "1h"})`,
			`restoreVolume(input: {name: "$project.data", as: "shop.copy"})`,
			`restoreVolume(input: {name: "shop.data", as: "$project.copy2"})`,
			`copyProject(input: {name: "$project", as: "shop"})`,
			`createVolume(input: {name: "$project.new"})`, `removeVolume(input: {name: "$project.new"})`,
			`importVolume(input: {name: "$project.imported"})`,
			`launchInstance(input: {type: NANO, project: "$project", queue: true})`,
			`deployService(input: {name: "new", instanceId: "$plain", command: "run"})`,
			`registerService(input: {name: "new", project: "$project", address: "192.0.2.8"})`,
			`updateService(input: {id: "$external", port: 5433})`,
			`reportCheck(input: {serviceId: "$external", check: "c", status: OK})`,
			`setMaintenance(input: {serviceId: "$external"})`, `endMaintenance(input: {id: "$maintenance"})`,
			`silenceAlerts(input: {subject: "service/$external", duration: "1h"})`,
			`stopService(input: {id: "$deployed"})`, `startService(input: {id: "$deployed"})`,
			`removeServices(input: {ids: "$external"})`, `labelInstance(input: {id: "$plain", set: {a: "b"}})`,
			`updateInstance(input: {id: "$plain", type: MICRO})`, `restartInstance(input: {id: "$plain"})`,
			`stopInstance(input: {id: "$plain"})`, `startInstance(input: {id: "$plain"})`,
			`terminateInstances(input: {project: "$project", selector: {a: "c"}})`, `terminateInstance(input: {id: "$plain"})`,
			`restartService(input: {id: "$service"})`, `launchOneOff(input: {id: "$app", requestId: "c"})`,
			`launchOneOff(input: {id: "shop/web", settings: {name: "web", image: "$project.web"}})`,
			`cancelJob(input: {name: "$project/tidy"})`, `runJob(input: {name: "$project/tidy"})`,
			`createJob(input: {job: {name: "tidy", app: "$app"}})`, `removeJob(input: {name: "$project/tidy"})`,
			`createJob(input: {job: {name: "alone", project: "$project", image: "shop.web"}})`,
			`setSecret(input: {name: "$project/new", generate: true, requestId: "d"})`, `removeSecret(input: {name: "$project/new"})`,
			`applyProjectVariables(input: {project: "$project"})`,
			`setProjectVariables(input: {project: "$project", variables: {A: "b"}})`,
			`followProject(input: {name: "$project", schedule: "@daily"})`, `checkProjectTags(input: {name: "$project"})`,
			`unfollowProject(input: {name: "$project"})`,
			`rehearseProject(input: {update: ` + wholeProject + `})`, `rehearseCompose(input: {update: ` + pasted + `})`,
			`cancelRehearsal(input: {id: "$project.1"})`, `cancelOperation(input: {id: "rehearsal:$project.1"})`,
			`removeService(input: {id: "$service"})`,
			`deployApp(input: {name: "web", project: "$project", env: {A: "b"}, requestId: "e"})`,
			`pauseRollout(input: {id: "$app"})`, `resumeRollout(input: {id: "$app"})`, `rollbackApp(input: {id: "$app", release: 1})`,
			`restartApp(input: {id: "$app"})`, `scaleApp(input: {id: "$app", replicas: 0})`,
			`stopApp(input: {id: "$app"})`, `startApp(input: {id: "$app"})`,
			`applyProject(input: ` + wholeProject + `)`, `applyCompose(input: ` + pasted + `)`,
			`stopProject(input: {name: "$project"})`, `startProject(input: {name: "$project"})`,
			`restartProject(input: {name: "$project"})`, `rollbackProject(input: {name: "$project", version: 1})`,
			`removeApp(input: {id: "$app"})`, `removeProject(input: {name: "$project", volumes: true})`,
		},
	}
	for list := range strings.FieldsSeq("instances services serviceGroups apps hosts secrets jobs images volumes volumeRecords volumeJobs") {
		calls["query"] = append(calls["query"], list, list+`(filter: {project: "$project"})`)
	}
	for kind := range strings.FieldsSeq("health instance service app project projectMove job host secret") {
		calls["subscription"] = append(calls["subscription"],
			kind+"Changes", kind+`Changes(since: "$start")`, kind+`Changes(filter: {project: "$project"})`)
	}
	return calls
}

// A project's key reads of its project what an OPERATOR does, and learns and changes nothing of another.
func TestMatrix_Deployer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	w.completeBackup()
	start := w.must(admin, `{ changes(first: 1) { pageInfo { startCursor } } }`, "changes", "pageInfo", "startCursor")
	fill := strings.NewReplacer("$start", start, "$registry", w.serveImage(new("base"))).Replace
	eventually(t, "both projects have a stored problem", func() bool {
		_, text := w.read(admin, "subscription", "healthChanges(filter: {kinds: PROBLEM})")
		return strings.Contains(text, `"project":"shop"`) && strings.Contains(text, `"project":"zebra"`)
	})
	kinds := map[string]map[string]rule{"query": queries(), "mutation": mutations(), "subscription": subscriptions()}
	for _, kind := range []string{"query", "subscription", "mutation"} {
		for _, call := range deployerCalls()[kind] {
			name, _, _ := strings.Cut(call, "(")
			delete(kinds[kind], name)
			w.checkForeignCall(kind, fill(call))
			w.checkOwnCall(kind, w.own.Replace(fill(call)))
		}
	}
	for kind, rules := range kinds {
		for name, r := range rules {
			if got := w.outcome(kind, name, deployer, r.own(w.accessCluster)); got != "FORBIDDEN" {
				t.Errorf("%s %s has no call in deployerCalls, and got %q", kind, name, got)
			}
		}
	}
}

func (w *projectCluster) checkOwnCall(kind, call string) {
	code, text := w.read(deployer, kind, call)
	// No project of the cluster runs, so none has a rehearsal.
	mayHaveEnded := strings.HasPrefix(call, "cancelRehearsal") || strings.HasPrefix(call, "cancelOperation")
	if !slices.Contains(passes(), code) && !(code == "NOT_FOUND" && mayHaveEnded) {
		w.t.Errorf("%s: %.400s", call, text)
	}
	w.expectNothingHidden(call, text)
	if kind == "mutation" || strings.Contains(text, "shop") {
		return
	}
	if _, whole := w.read(operator, kind, call); strings.Contains(whole, "shop") {
		w.t.Errorf("%s says nothing of the key's own project: %.400s", call, text)
	}
}

func (w *projectCluster) checkForeignCall(kind, template string) {
	call := w.foreign.Replace(template)
	if call == template {
		return
	}
	defer w.expectNoChange(call)()
	switch code, text := w.read(deployer, kind, call); {
	case code == "FORBIDDEN", code == "NOT_FOUND":
		for _, given := range w.hidden.FindAllString(call, -1) { // a refusal may repeat the request
			text = strings.ReplaceAll(text, given, "")
		}
		w.expectNothingHidden(call, text)
	case code != "", kind == "mutation":
		w.t.Errorf("%s should be refused: %.400s", call, text)
	default:
		w.expectNothingHidden(call, text)
	}
}

func (w *projectCluster) expectNothingHidden(call, text string) {
	w.t.Helper()
	if at := w.hidden.FindStringIndex(text); at != nil {
		w.t.Errorf("%s shows another project: %s", call, text[max(at[0]-200, 0):min(at[1]+80, len(text))])
	}
}

// report tells the server as the agent of a1 that all its instances run, with further fields of the input.
func (w *projectCluster) report(more string) {
	epoch := w.must(admin, `{ serverInfo { epoch } }`, "serverInfo", "epoch")
	var all string
	for i, err := range w.client(admin).AllInstances(w.t.Context(), &model.InstanceFilter{NodeID: new("a1")}) {
		check(w.t, err)
		all += fmt.Sprintf(`{id: %q, machine: %q, generation: %d, epoch: %q, status: RUNNING}`, i.ID, i.Machine, i.Generation, epoch)
	}
	w.change(node, fmt.Sprintf(`reportInstances(input: {uid: %q, incarnation: 1, sequence: %d, epoch: %q,
		appliedRevision: 0, instances: [%s] %s})`, w.ids["own uid"], w.next(), epoch, all, more))
}

func (w *projectCluster) completeBackup() {
	result := fmt.Sprintf(`{job: "$volumeJob", kind: BACKUP, failure: "", pausedMs: 0, volumes: {name: "$project.data",
		backup: %q, backups: {id: %[1]q, at: %q, size: 1}}}`, "0123abcd", time.Now().Format(time.RFC3339))
	w.report("volumeTasks: [" + w.own.Replace(result) + w.foreign.Replace(result) + "]")
}

// serveImage starts a registry in which every tag is an image with the present content, and returns its host.
func (w *projectCluster) serveImage(content *string) string {
	s := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		dir, digest := imageLayout(w.t, *content)
		if strings.Contains(r.URL.Path, "/blobs/") {
			digest = path.Base(r.URL.Path)
		}
		out.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
		out.Header().Set("Docker-Content-Digest", digest)
		http.ServeFile(out, r, filepath.Join(dir, "blobs", strings.Replace(digest, ":", "/", 1)))
	}))
	w.t.Cleanup(s.Close)
	host := s.Listener.Addr().String()
	w.change(admin, fmt.Sprintf(`loginRegistry(input: {host: %q, plainHttp: true})`, host))
	return host
}

// The routes that are open to a DEPLOYER reach nothing of another project, and no privileged app of its own.
func TestMatrix_DeployerRoutes(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	w.change(admin, `deployApp(input: {name: "vpn", project: "shop", image: "shop.web", capabilities: "NET_ADMIN"})`)
	vpn := w.awaitReplica("shop/vpn")
	w.report("")
	want := map[string]model.Code{
		"/exec/" + string(vpn.InstanceID):  model.Forbidden,
		"/exec/services/" + string(vpn.ID): model.Forbidden,
	}
	for route, refusal := range map[string]model.Code{
		"/exec/$instance": model.NotFound, "/exec/services/$service": model.NotFound,
		"/exec/$plain":       model.NotFound,
		"/forward/$instance": model.NotFound, "/exec/volumes/$project.data": model.Forbidden,
	} {
		want[w.own.Replace(route)] = model.Unavailable // the node has no agent
		want[w.foreign.Replace(route)] = refusal
	}
	for route, code := range want {
		dialer := websocket.Dialer{Subprotocols: []string{model.ExecProtocol}}
		conn, response, err := dialer.Dial("ws://"+w.Addr().String()+route, http.Header{"Authorization": {"Bearer " + w.keys[deployer]}})
		check(t, err)
		_ = response.Body.Close()
		var got struct{ Code, Message string }
		check(t, errors.Join(conn.WriteJSON(model.ExecRequest{Command: []string{"true"}, Port: 80}), conn.ReadJSON(&got), conn.Close()))
		if got.Code != string(code) {
			t.Errorf("%s: %+v, want %s", route, got, code)
		}
	}
	check(t, w.importImage(deployer, "shop.web", "new"))
	for _, name := range []string{"zebra.web", "shop", "shopping.web", "minimal"} {
		if err := w.importImage(deployer, name, "new"); model.CodeOf(err) != model.Forbidden {
			t.Errorf("import of %s: %v", name, err)
		}
	}
}
