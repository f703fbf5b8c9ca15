package graph_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// A VIEWER gets no argument of a command, a check or a hook. The test plants a password in each, and searches the answers
// of all queries and subscriptions. An OPERATOR must find the passwords by the same search, or the search proves nothing.
func TestSensitive_AViewerFindsNoPassword(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		options := apiOptions{Transport: transport.Options{Limits: transport.Limits{Tokens: 1e5, Fields: 1e5, Depth: 40, Complexity: 1 << 62}}}
		c := &cluster{api: newAPIWith(t, options)}
		c.addNode(t, "n1")
		start := c.currentCursor(t)
		plantPasswords(t, c, "old")
		middle := c.currentCursor(t)
		plantPasswords(t, c, "new")
		c.failingService = "web-1"
		c.runFor(t, 5*time.Second)

		c.caller = model.Principal{Name: "operator", Role: model.Operator}
		found := passwordsIn(readEverything(t, c, start, middle))
		for place := range strings.FieldsSeq(`afterBackup beforeBackup beforeDeploy check command download entrypoint
			externalBody externalHeader externalQuery imageCommand imageEntrypoint instanceCommand instanceEntrypoint
			job postStart preStop query service`) {
			if !slices.Contains(found, "hunter2-old-"+place) {
				t.Errorf("an OPERATOR does not find the password of %s", place)
			}
		}

		c.caller = model.Principal{Name: "viewer", Role: model.Viewer}
		for call, text := range readEverything(t, c, start, middle) {
			if found := passwordsIn(map[string]string{call: text}); len(found) > 0 {
				t.Errorf("a VIEWER reads %v in %s", found, call)
			}
		}
		wantJSON(t, "the command", `{"app":{"releases":[{"spec":{"command":["run","[hidden]"]}}]}}`,
			c.mustExecute(t, `{ app(id: "plain") { releases { spec { command } } } }`))
	})
}

// plantPasswords creates or updates one object of each kind that has commands. A password names its age and its place.
func plantPasswords(t *testing.T, c *cluster, age string) {
	t.Helper()
	prefix := "hunter2-" + age + "-"
	_, _, err := c.registry.Catalog.PutImage(t.Context(), model.Image{
		Name:   "box",
		Digest: "sha256:" + strings.Repeat(map[string]string{"old": "1", "new": "2"}[age], 64),
		OCI: &model.OCIImage{
			Architectures: []string{"amd64", "arm64"},
			Config: model.ImageConfig{
				Entrypoint: []string{"init", prefix + "imageEntrypoint"},
				Command:    []string{prefix + "imageCommand"},
				Labels:     model.Map{},
			},
		},
	})
	noError(t, err)
	expand := strings.NewReplacer("@", prefix, "AGE", age)
	for _, mutation := range []string{
		`applyProject(input: {name: "shop", backup: false, apps: [{rehearsalCheck: ["test", "@rehearsal"], app: {
			name: "web", image: "box", entrypoint: ["run", "@entrypoint"], command: ["@command"], port: 80,
			stableFor: "0s", beforeDeploy: ["migrate", "@beforeDeploy"], volumes: [{name: "shop-data", path: "/data"}],
			beforeBackup: ["dump", "@beforeBackup"], afterBackup: ["clean", "@afterBackup"],
			checks: [{name: "exec", kind: EXEC, command: ["ping", "@check"]}, {name: "page", kind: HTTP, path: "/?@query"}],
			runtime: {postStart: [{command: ["warm", "@postStart"]}], preStop: [{command: ["drain", "@preStop"]}]}
		}}]})`,
		`deployApp(input: {name: "plain", command: ["run", "hunter2-plain"],
			deployUrl: "http://127.0.0.1:9/app.tar?hunter2-download"})`,
		`createJob(input: {replace: true, job: {name: "tidy", project: "shop", app: "web", command: ["tidy", "@job"]}})`,
		`launchInstance(input: {type: NANO, image: "box", entrypoint: ["run", "@instanceEntrypoint"],
			command: ["@instanceCommand"]})`,
		`deployService(input: {name: "AGE", type: NANO, command: ["serve", "@service"],
			deployUrl: "http://127.0.0.1:9/app.tar?@download"})`,
		`registerService(input: {name: "outside", address: "127.0.0.1", port: 9, replace: true, checks: [{
			name: "page", kind: HTTP, initialDelay: "1h", path: "/?@externalQuery", method: "POST",
			requestBody: "@externalBody", headers: [{name: "X-Token", value: "@externalHeader"}]
		}]})`,
	} {
		c.mustMutate(t, expand.Replace(mutation))
	}
	c.exitedService = model.ReplicaName("web", 0)
	c.runFor(t, 30*time.Second)
}

func passwordsIn(answers map[string]string) (found []string) {
	password := regexp.MustCompile(`hunter2[-\w]*`)
	for _, text := range answers {
		found = append(found, password.FindAllString(text, -1)...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// readEverything returns the answer of each query and subscription that is open to a VIEWER, with every field that can
// be reached from there. Subscriptions replay the changes since start. middle is a moment of the past.
func readEverything(t *testing.T, c *cluster, start, middle string) map[string]string {
	t.Helper()
	web, shop := `id: "shop/web"`, `name: "shop"`
	arguments := map[string][]string{
		"app": {web}, "appSettings": {web}, "why": {"", web}, "project": {shop}, "job": {`name: "shop/tidy"`},
		"node": {`id: "n1"`}, "instance": {`id: "i-1"`}, "service": {`id: "svc-1"`}, "image": {`name: "box"`},
		"volumeRecord": {`name: "shop-data"`},
		"changes":      {fmt.Sprintf("first: 100, since: %q", start), fmt.Sprintf("first: 100, since: %q", middle)},
		"stateAt":      {fmt.Sprintf("cursor: %q", middle)},
		"difference":   {fmt.Sprintf("from: {cursor: %q}", start), fmt.Sprintf("from: {cursor: %q}", middle)},
	}
	schema, answers := apischema.Load(), map[string]string{}
	for _, field := range slices.DeleteFunc(slices.Clone(schema.Query.Fields), isClosedToViewers) {
		if arguments[field.Name] == nil && !needsArguments(field) {
			arguments[field.Name] = []string{""}
		}
		for _, given := range arguments[field.Name] {
			call := strings.TrimSuffix(field.Name+"("+given+")", "()")
			answer := c.execute(t, "{"+call+selectEverything(schema, field.Type)+"}", nil)
			if len(answer.Errors) > 0 {
				t.Errorf("%s: %+v", call, answer.Errors[0])
			}
			answers[call] = string(answer.Data)
		}
	}
	for _, field := range slices.DeleteFunc(slices.Clone(schema.Subscription.Fields), isClosedToViewers) {
		call := field.Name
		if field.Arguments.ForName("since") != nil {
			call += fmt.Sprintf("(since: %q)", start)
		}
		if !needsArguments(field) { // the others stream logs and usage
			answers["subscription "+call] = c.subscribe(t, call+selectEverything(schema, field.Type)).eventsAsJSON(t)
		}
	}
	return answers
}

func isClosedToViewers(field *ast.FieldDefinition) bool {
	auth := field.Directives.ForName("auth")
	return auth == nil || !model.Access(auth.Arguments.ForName("requires").Value.Raw).Admits(model.Viewer)
}

func needsArguments(field *ast.FieldDefinition) bool {
	isRequired := func(a *ast.ArgumentDefinition) bool { return a.Type.NonNull && a.DefaultValue == nil }
	return slices.ContainsFunc(field.Arguments, isRequired)
}

// selectEverything returns a selection that has each field of each type that can be reached from a type. Links go in
// circles, so the selection follows the links of a type only where that type is nearest to the root.
func selectEverything(schema *ast.Schema, root *ast.Type) string {
	depths := map[string]int{root.Name(): 0}
	for queue := []string{root.Name()}; len(queue) > 0; queue = queue[1:] {
		for _, field := range schema.Types[queue[0]].Fields {
			if _, isKnown := depths[field.Type.Name()]; !isKnown && !needsArguments(field) {
				depths[field.Type.Name()] = depths[queue[0]] + 1
				queue = append(queue, field.Type.Name())
			}
		}
	}
	followed := map[string]bool{}
	var selectFields func(of *ast.Definition, depth int) string
	selectFields = func(of *ast.Definition, depth int) string {
		if of.IsLeafType() {
			return ""
		}
		followsLinks := depths[of.Name] == depth && !followed[of.Name]
		followed[of.Name] = followed[of.Name] || followsLinks
		fields := []string{"__typename"}
		for _, field := range of.Fields {
			if to := schema.Types[field.Type.Name()]; !needsArguments(field) && (to.IsLeafType() || followsLinks) {
				fields = append(fields, field.Name+selectFields(to, depth+1))
			}
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return selectFields(schema.Types[root.Name()], 0)
}
