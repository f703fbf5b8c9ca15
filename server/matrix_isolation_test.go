package server_test

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// probe is something of the other project, and a text of the same form that nothing has.
type probe struct{ foreign, absent string }

// slot is an argument or an input field that takes a name, an id, labels or a cursor. Its path begins with the argument.
type slot struct {
	path []string
	of   *ast.Type
}

// TestMatrix_Isolation derives its calls from the schema. It puts each name, id, label and cursor of zebra into each slot of
// each operation, with the key of shop. Zebra must not change, and the key must get what it gets for an absent object.
func TestMatrix_Isolation(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newProjectCluster(t)
	w.grant("add", "port=any")
	before := w.must(admin, `{ serverInfo { cursor } }`, "serverInfo", "cursor")
	isOpen := map[string]bool{}
	for _, name := range w.ask(deployer, `{ deployerOperations }`).data["deployerOperations"].([]any) {
		isOpen[name.(string)] = true
	}
	calls := 0
	for _, kind := range []string{"query", "subscription", "mutation"} {
		fields := slices.Clone(w.schema.Types[strings.ToUpper(kind[:1])+kind[1:]].Fields)
		slices.SortStableFunc(fields, func(a, b *ast.FieldDefinition) int { return rankOf(a) - rankOf(b) })
		for _, field := range fields {
			if isOpen[field.Name] { // TestMatrix_Deployer sees that the others are refused
				calls += w.probeOperation(kind, field)
			}
		}
	}
	t.Logf("%d pairs of calls", calls)

	// The filter by project has no subject of its own in the change log, so this reads all that the key has changed.
	for cursor, isDone := before, false; !isDone; {
		a := w.ask(admin, fmt.Sprintf(`{ changes(since: %q, first: 100) { pageInfo { endCursor hasNextPage }
			nodes { objectId actorKey } } }`, cursor))
		page := a.data["changes"].(map[string]any)
		for _, node := range page["nodes"].([]any) {
			change := node.(map[string]any)
			if change["actorKey"] == idOf(w.keys[deployer]) && w.isOfZebra(change["objectId"].(string)) {
				t.Errorf("the key has changed %s", change["objectId"])
			}
		}
		info := page["pageInfo"].(map[string]any)
		cursor, _ = info["endCursor"].(string)
		isDone = info["hasNextPage"] != true
	}
}

// isOfZebra reports whether an id is that of an object of zebra, and not of one that shop has named after such an object.
func (w *projectCluster) isOfZebra(id string) bool {
	return w.hidden.MatchString(id) && !strings.Contains(id, "shop")
}

// rankOf puts the operations last that give shop the probed names and labels, which lookups would find.
func rankOf(field *ast.FieldDefinition) int {
	return slices.IndexFunc([]string{"update", "label", "launch", "deploy", "register", "create"}, func(verb string) bool {
		return strings.HasPrefix(field.Name, verb)
	})
}

// probeOperation returns the number of pairs that it has compared.
func (w *projectCluster) probeOperation(kind string, field *ast.FieldDefinition) (pairs int) {
	for _, argument := range field.Arguments {
		for _, s := range w.slotsOf([]string{argument.Name}, argument.Type) {
			for _, p := range w.probesFor(s) {
				pairs++
				answer := func(text string) string { return w.answerTo(kind, field, s, text) }
				absent, foreign := answer(p.absent), answer(p.foreign)
				// A mutation can change what its repetition finds, so a second absent object has the last word.
				if foreign != absent && foreign != answer(p.absent) {
					w.t.Errorf("%s with %s in %s:\n got %.500s\nwant %.500s", field.Name, p.foreign, s.path, foreign, absent)
				}
			}
		}
	}
	return pairs
}

func (w *projectCluster) slotsOf(path []string, of *ast.Type) (all []slot) {
	if slices.Contains([]string{"ID", "String", "Map"}, of.Name()) {
		return []slot{{path, of}}
	}
	for _, field := range w.schema.Types[of.Name()].Fields {
		all = append(all, w.slotsOf(append(slices.Clone(path), field.Name), field.Type)...)
	}
	return all
}

// namingSlot matches the names of the slots of the type String that can refer to an object.
var namingSlot = regexp.MustCompile(`(?i)name|project|image|volume|secret|subject|host|url|app|^as$|^to$|reference|search|` +
	`service|cluster|network|^after$|^since$|cursor`)

func (w *projectCluster) probesFor(s slot) []probe {
	name := s.path[len(s.path)-1]
	switch {
	case s.of.Name() == "Map" && (strings.Contains(strings.ToLower(name), "labels") || name == "selector"):
		return []probe{{"zebra", "okapi"}}
	case s.of.Name() == "Map", s.of.Name() == "String" && !namingSlot.MatchString(name):
		return nil
	case slices.Equal(s.path, []string{"input", "as"}): // the name of a new project can be taken, as a node's port can
		return []probe{{"zebra.data", "okapi.data"}}
	case name == "after" && len(s.path) == 1:
		return []probe{{w.zebraCursors[0], w.zebraCursors[1]}}
	}
	var all []probe
	names := "$project $project/web $project/db $project/token $project/tidy $project.data $project.web $project.internal"
	for text := range strings.FieldsSeq(names) {
		all = append(all, probe{w.foreign.Replace(text), strings.ReplaceAll(text, "$project", "okapi")})
	}
	all = append(all, probe{"zebra-db", "okapi-db"})
	if s.of.Name() == "String" && name != "subject" {
		return all
	}
	for text := range strings.FieldsSeq("$app $instance $service $volumeJob $plain $deployed $external $maintenance") {
		id := w.foreign.Replace(text)
		prefix, _, _ := strings.CutLast(id, "-")
		all = append(all, probe{id, prefix + "-999999"})
	}
	return all
}

// answerTo returns what a call with a text in one slot tells its sender, without that text.
func (w *projectCluster) answerTo(kind string, field *ast.FieldDefinition, s slot, text string) string {
	var arguments []string
	for _, argument := range field.Arguments {
		switch {
		case argument.Name == s.path[0]:
			arguments = append(arguments, argument.Name+": "+w.literal(field.Name, argument.Name, argument.Type, s.path[1:], text))
		case argument.Type.NonNull && argument.DefaultValue == nil:
			arguments = append(arguments, argument.Name+": "+w.literal(field.Name, argument.Name, argument.Type, nil, ""))
		}
	}
	code, answer := w.readTo(deployer, kind, field.Name+"("+strings.Join(arguments, ", ")+")", 0)
	if code == "" && (kind != "query" || strings.HasPrefix(field.Name, "plan")) {
		// A success has new ids and times. It must show nothing that the sender has not written.
		return fmt.Sprint("success, with ", w.hiddenID.FindAllString(strings.ReplaceAll(answer, text, ""), -1))
	}
	answer = strings.ReplaceAll(strings.ReplaceAll(answer, text, "TEXT"), rootOf(text), "ROOT")
	return changing.ReplaceAllString(w.hiddenID.ReplaceAllString(answer, "FOREIGN"), "")
}

func rootOf(text string) string { return text[:strings.IndexAny(text+"/", "/.")] }

// changing matches what differs between two answers to the same request.
var changing = regexp.MustCompile(`"(column|\w*[cC]ursor|revision|at|requestId)":("[^"]*"|\d+)|\b(i|svc|app)-\d+`)

// literal returns a value that has a text at the end of a path, or without a text a valid value of shop.
func (w *projectCluster) literal(operation, name string, of *ast.Type, path []string, text string) string {
	definition := w.schema.Types[of.Name()]
	if definition.Kind == ast.InputObject {
		return w.objectLiteral(operation, definition, path, text)
	}
	switch {
	case text != "" && of.Name() == "Map":
		return fmt.Sprintf("{team: %q}", text)
	case text != "":
		return fmt.Sprintf("%q", text)
	case definition.Kind == ast.Enum:
		return definition.EnumValues[0].Name
	case of.Name() == "ID", of.Name() == "String":
		return fmt.Sprintf("%q", w.own.Replace(ownText(operation, name)))
	}
	return map[string]string{
		"Int": "1", "Int64": "1", "Boolean": "false", "Map": "{}", "Duration": `"1h"`, "JSON": "{}",
		"Time": `"2001-01-01T00:00:00Z"`,
	}[of.Name()]
}

func (w *projectCluster) objectLiteral(operation string, definition *ast.Definition, path []string, text string) string {
	// These make a request valid, so that it gets as far as looking the text up.
	values := maps.Clone(map[string]map[string]string{
		"LaunchInstanceInput":  {"type": "NANO"},
		"DeployServiceInput":   {"type": "NANO", "command": `"run"`},
		"RegisterServiceInput": {"address": `"192.0.2.1"`, "replace": "true"},
		"DeployAppInput":       {"project": `"shop"`, "image": `"shop.web"`},
		"JobInput":             {"project": `"shop"`, "image": `"shop.web"`},
		"VolumeMountInput":     {"path": `"/probe"`},
		"CheckInput":           {"kind": "HTTP", "port": "80"},
		"CheckHeaderInput":     {"name": `"X-Token"`},
	}[definition.Name])
	if values == nil {
		values = map[string]string{}
	}
	if len(path) > 0 && path[0] == "instanceId" {
		delete(values, "type")
		delete(values, "address")
	}
	for _, field := range definition.Fields {
		switch {
		case len(path) > 0 && field.Name == path[0]:
			values[field.Name] = w.literal(operation, field.Name, field.Type, path[1:], text)
		case field.Type.NonNull && field.DefaultValue == nil && values[field.Name] == "":
			values[field.Name] = w.literal(operation, field.Name, field.Type, nil, "")
		}
	}
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		fields = append(fields, name+": "+values[name])
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// ownText returns a text for a required slot that is not being probed, with the placeholders of shop's objects.
func ownText(operation, name string) string {
	has := func(word string) bool { return strings.Contains(strings.ToLower(operation), word) }
	isID := name == "id" || name == "serviceId" || name == "from"
	switch {
	case name == "project", name == "name" && has("project"):
		return "$project"
	case name == "volume", name == "name" && has("volume"):
		return "$project.data"
	case name == "path":
		return "/probe"
	case !isID:
		return "probe"
	case has("maintenance"):
		return "$maintenance"
	case has("instance"):
		return "$plain"
	case has("service"), has("check"):
		return "$external"
	}
	return "$app"
}
