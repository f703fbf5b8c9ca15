package server_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/base"
)

// projectCluster is a cluster with two like projects. The deployer's is shop. All names of the other one contain zebra, as do
// those of a plain instance and of the default project's objects.
type projectCluster struct {
	*accessCluster
	schema       *ast.Schema
	own, foreign *strings.Replacer // of the placeholders in calls
	hidden       *regexp.Regexp    // what the deployer must never read
	hiddenID     *regexp.Regexp    // the ids among that
	zebraCursors [2]string         // of a page that ends with zebra's plain instance, and with one that does not exist
}

func newProjectCluster(t *testing.T) *projectCluster {
	w := &projectCluster{schema: apischema.Load(), accessCluster: newClusterThatLogs(t, slog.DiscardHandler, func(o *server.Options) {
		o.DefaultRegistry = "none"
		o.Limits.Complexity = math.MaxInt32
		o.Limits.Body = 1 << 20
		o.Limits.Fields = 100_000
		o.Limits.Tokens = 100_000
	})}
	features, _ := json.Marshal(append(model.Features(), model.FeatureNames, model.FeatureFilter, model.FeatureForwarding,
		model.FeatureRestic, model.FeatureBackupRepair, model.FeatureVolumeFiles, model.FeatureProjectData))
	w.must(admin, strings.Replace(registration("a1", w.ids["own uid"]), `volumes: ["on-a1"]`,
		`volumes: ["shop.data", "shop.old", "zebra.data", "zebra"], hostPaths: ["/srv", "/dev", "/zebra"], features: `+string(features), 1))
	w.change(admin, `setVolumeBackupKey(input: {})`)
	w.change(admin, `setSecret(input: {name: "zebra", generate: true})`)
	w.change(admin, `launchInstance(input: {type: NANO, name: "zebra", nodeId: "a1"})`)
	w.own, w.foreign = w.addProject("shop", 8001), w.addProject("zebra", 8002)
	ids := w.foreign.Replace(`\b($app|$instance|$service|$volumeJob|$plain|$deployed|$external|$maintenance)\b`)
	w.hidden, w.hiddenID = regexp.MustCompile("zebra|"+ids), regexp.MustCompile(ids)
	w.zebraCursors = [2]string{base.EdgeCursor(w.foreign.Replace("$plain")), base.EdgeCursor("i-999999")}
	return w
}

func (w *projectCluster) addProject(name string, port int) *strings.Replacer {
	check(w.t, w.importImage(admin, name+".web", name))
	words := []string{"$project", name, "$port", fmt.Sprint(port)}
	fill := strings.NewReplacer(words...).Replace
	w.change(admin, fill(`setSecret(input: {name: "$project/token", generate: true})`))
	w.change(admin, fill(`setProjectVariables(input: {project: "$project", variables: {of_$project: "1"}})`))
	w.change(admin, fill(`applyProject(input: `+wholeProject+`)`))
	w.change(admin, fill(`createJob(input: {job: {name: "tidy", app: "$project/web"}})`))
	w.change(admin, fill(`runJob(input: {name: "$project/tidy"})`))
	w.change(admin, fill(`silenceAlerts(input: {subject: "$project/web", duration: "1h"})`))
	job := w.must(admin, fill(`mutation { backUpVolume(input: {name: "$project.data"}) { job { id } } }`), "backUpVolume", "job", "id")
	replica := w.awaitReplica(name + "/web")
	made := func(mutation, input, object string) string {
		return w.must(admin, fill(fmt.Sprintf(`mutation { %s(input: {project: "$project", %s}) { %s { id } } }`, mutation, input, object)),
			mutation, object, "id")
	}
	const labels = `labels: {team: "$project"}`
	words = append(words, "$plain", made("launchInstance", `type: NANO, name: "db", `+labels, "instance"))
	words = append(words, "$deployed", made("deployService", `type: NANO, name: "$project-db", command: "run"`, "service"))
	words = append(words, "$external", made("registerService",
		`name: "ledger", address: "192.0.2.7", port: 5432, checks: {name: "c", kind: TTL, interval: "1h"}, `+labels, "service"))
	w.keys[name] = w.key("DEPLOYER", fill(`, scope: {project: "$project"}`))
	maintenance := w.ask(name, `mutation { setMaintenance(input: {selector: {rack: "7"}}) { maintenances { id } } }`)
	words = append(words, "$maintenance", regexp.MustCompile(`mnt-\d+`).FindString(maintenance.body))
	return strings.NewReplacer(append(words, "$volumeJob", job, "$app", string(replica.Replica.AppID),
		"$instance", string(replica.InstanceID), "$service", string(replica.ID))...)
}

// wholeProject has a host whose forward authentication is missing, which is a problem at once.
const wholeProject = `{name: "$project", checkout: {id: "c", paths: {source: "./d", location: "/src/d"}},
	apps: {app: {name: "web", image: "$project.web", port: 80, publish: {port: $port},
	volumes: {name: "$project.data", path: "/data"}, runtime: {secretEnv: {variable: "T", name: "token"}},
	hosts: {host: "$project.internal", forwardAuth: "http://auth:80/"}}, variableUses: {}}}`

func (w *projectCluster) awaitReplica(app string) (s *client.Service) {
	eventually(w.t, app+" has a replica", func() bool {
		s, _ = w.client(admin).Service(w.t.Context(), model.ServiceID(app+"-1"))
		return s != nil
	})
	return s
}

func (w *projectCluster) client(caller string) *client.Client {
	c, err := client.New(client.Options{URL: w.URL(), Key: w.keys[caller]})
	check(w.t, err)
	w.t.Cleanup(func() { _ = c.Close() })
	return c
}

func imageLayout(t *testing.T, content string) (dir, digest string) {
	return ocitest.Layout(t, ocitest.Image{
		Config: map[string]any{"Cmd": []string{"/run"}},
		Layers: [][]byte{ocitest.Layer(t, ocitest.File("run", content))},
	})
}

func (w *projectCluster) importImage(caller, name, content string) error {
	layout, _ := imageLayout(w.t, content)
	var packed bytes.Buffer
	_, err := archive.Pack(w.t.Context(), &packed, layout)
	check(w.t, err)
	_, err = w.client(caller).ImportImage(w.t.Context(), name, "here", &packed)
	return err
}

// change runs a mutation that must succeed.
func (w *projectCluster) change(caller, field string) {
	w.t.Helper()
	w.must(caller, "mutation { "+field+" { revision } }")
}

// refuses expects that a mutation of the deployer is FORBIDDEN with a text, and changes nothing.
func (w *projectCluster) refuses(text, field string) {
	w.t.Helper()
	defer w.expectNoChange(field)()
	a := w.ask(deployer, "mutation { "+field+" { revision } }")
	if a.code != "FORBIDDEN" || !strings.Contains(a.body, text) {
		w.t.Errorf("%s should be refused with %q: %s", field, text, a.body)
	}
}

// expectNoChange returns a function that fails if the deployer has changed anything since.
func (w *projectCluster) expectNoChange(what string) func() {
	cursor := w.must(admin, `{ serverInfo { cursor } }`, "serverInfo", "cursor")
	return func() {
		a := w.ask(admin, fmt.Sprintf(`{ changes(since: %q, first: 100) { nodes { objectId actorKey } } }`, cursor))
		if a.code != "" || strings.Contains(a.body, `"`+idOf(w.keys[deployer])+`"`) {
			w.t.Errorf("%s has changed something: %s", what, a.body)
		}
	}
}

// grant adds or removes a grant of the deployer.
func (w *projectCluster) grant(verb, grant string) {
	w.t.Helper()
	w.change(admin, fmt.Sprintf(`grantAccessKey(input: {id: %q, %s: %q})`, idOf(w.keys[deployer]), verb, grant))
}

// selectAll returns a selection of all fields of a type, which follows links to a depth.
func (w *projectCluster) selectAll(of *ast.Type, depth int) string {
	var fields []string
	for _, f := range w.schema.Types[of.Name()].Fields {
		isRequired := func(a *ast.ArgumentDefinition) bool { return a.Type.NonNull && a.DefaultValue == nil }
		switch {
		case f.Name == "edges", f.Name == "pageInfo", slices.ContainsFunc(f.Arguments, isRequired):
		case strings.HasSuffix(of.Name(), "Connection"), w.schema.Types[f.Type.Name()].IsLeafType():
			fields = append(fields, f.Name+w.selectAll(f.Type, depth))
		case depth > 0:
			fields = append(fields, f.Name+w.selectAll(f.Type, depth-1))
		}
	}
	if w.schema.Types[of.Name()].IsLeafType() {
		return ""
	}
	return " { __typename " + strings.Join(fields, " ") + " }"
}

// read returns the code of a call's first error, and all that it returns. Of a stream of changes, that is everything up
// to the present; of another stream, the first event.
func (w *projectCluster) read(caller, kind, call string) (code, text string) {
	return w.readTo(caller, kind, call, 2)
}

// readTo is read that follows links to a depth.
func (w *projectCluster) readTo(caller, kind, call string, depth int) (code, text string) {
	name, _, _ := strings.Cut(call, "(")
	root := w.schema.Types[strings.ToUpper(kind[:1])+kind[1:]]
	document := kind + " { " + call + w.selectAll(root.Fields.ForName(name).Type, depth) + " }"
	if kind != "subscription" {
		a := w.ask(caller, document)
		return a.code, a.body
	}
	conn, _ := w.open(w.fresh(caller))
	defer conn.Close()
	check(w.t, conn.WriteJSON(map[string]any{"id": "1", "type": "subscribe", "payload": map[string]string{"query": document}}))
	for {
		_, message, err := conn.ReadMessage()
		check(w.t, err)
		text += string(message)
		if found := errorCode.FindSubmatch(message); found != nil {
			return string(found[1]), text
		}
		if !strings.HasSuffix(name, "Changes") || bytes.Contains(message, []byte(`"SYNCED"`)) {
			return "", text
		}
	}
}

var errorCode = regexp.MustCompile(`"extensions":\{[^}]*"code":"(\w+)"`)
