package deptest_test

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
)

func loadSchema(t *testing.T) *ast.Schema {
	t.Helper()
	return apischema.Load()
}

// own returns the types that our schema declares.
func own(t *testing.T) map[string]*ast.Definition {
	t.Helper()
	types := map[string]*ast.Definition{}
	for name, d := range loadSchema(t).Types {
		if !d.BuiltIn && !strings.HasPrefix(name, "__") {
			types[name] = d
		}
	}
	if len(types) < 10 {
		t.Fatalf("only %d types were found", len(types))
	}
	return types
}

// ownFields returns the fields that our schema declares on a type.
func ownFields(d *ast.Definition) ast.FieldList {
	var fields ast.FieldList
	for _, f := range d.Fields {
		if !strings.HasPrefix(f.Name, "__") {
			fields = append(fields, f)
		}
	}
	return fields
}

func TestSchema_AgreesWithTheTablesOfChecks(t *testing.T) {
	types := own(t)
	inSchema, inTables := []string{}, []string{"kind"}
	for _, field := range types["CheckInput"].Fields {
		inSchema = append(inSchema, field.Name)
		if types["Check"].Fields.ForName(field.Name) == nil {
			t.Errorf("Check lacks %s", field.Name)
		}
	}
	for _, value := range types["CheckKind"].EnumValues {
		inSchema = append(inSchema, value.Name)
	}
	for _, rule := range model.CheckKeys() {
		inTables = append(inTables, rule.Field)
	}
	for _, rule := range model.CheckKinds() {
		inTables = append(inTables, string(rule.Kind))
	}
	slices.Sort(inSchema)
	if slices.Sort(inTables); !slices.Equal(inSchema, inTables) {
		t.Errorf("the schema has %v, and model/check_kind.go has %v", inSchema, inTables)
	}
}

func TestDocs_NameEachKindAndKeyOfChecks(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/reference/checks.md")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, rule := range model.CheckKeys() {
		names = append(names, rule.Key)
	}
	for _, rule := range model.CheckKinds() {
		names = append(names, strings.ToLower(string(rule.Kind)))
	}
	for _, name := range names {
		if !strings.Contains(string(page), "`"+name) {
			t.Errorf("docs/reference/checks.md lacks %s", name)
		}
	}
}

// conventionalNames returns the names of fields and arguments that the description of the schema explains once for all.
func conventionalNames(t *testing.T, schema *ast.Schema) []string {
	t.Helper()
	names := []string{
		"first", "after", "orderBy", "pageInfo", "nodes", "edges", "cursor", "totalCount",
		"requestId", "acknowledge", "revision", "warnings", "initial", "since", "incarnation",
	}
	_, conventions, _ := strings.Cut(schema.Description, "**Conventions.**")
	for _, name := range names {
		if !strings.Contains(conventions, "`"+name+"`") {
			t.Errorf("the conventions at the top of the schema do not explain %s", name)
		}
	}
	return names
}

// A field or argument needs no description if a convention explains it, or an interface of its type does.
func TestSchema_EverythingIsDescribed(t *testing.T) {
	schema := loadSchema(t)
	conventional := conventionalNames(t, schema)
	described := func(what, text string) {
		if strings.TrimSpace(text) == "" {
			t.Errorf("%s has no description", what)
		}
	}
	for name, d := range own(t) {
		described(name, d.Description)
		for _, f := range ownFields(d) {
			isInherited := slices.ContainsFunc(d.Interfaces, func(parent string) bool {
				return schema.Types[parent].Fields.ForName(f.Name) != nil
			})
			if !isInherited && !slices.Contains(conventional, f.Name) {
				described(name+"."+f.Name, f.Description)
			}
			for _, a := range f.Arguments {
				if !slices.Contains(conventional, a.Name) {
					described(name+"."+f.Name+"("+a.Name+")", a.Description)
				}
			}
		}
		for _, v := range d.EnumValues {
			described(name+"."+v.Name, v.Description)
		}
	}
}

// A long description that stands in many places is a convention, and belongs at the top of the schema.
func TestSchema_NoLongDescriptionIsRepeatedOften(t *testing.T) {
	const longBytes, maxPlaces = 45, 15
	places := map[string]int{}
	for _, description := range descriptionsByPlace(t) {
		places[description]++
	}
	for description, count := range places {
		if len(description) >= longBytes && count > maxPlaces {
			t.Errorf("%d places have the description %q: state it once, as a convention", count, description)
		}
	}
}

func TestSchema_Names(t *testing.T) {
	upperSnake := regexp.MustCompile(`^[A-Z][A-Z0-9]*(_[A-Z0-9]+)*$`)
	upperCamel := regexp.MustCompile(`^[A-Z][A-Za-z0-9]*$`)
	lowerCamel := regexp.MustCompile(`^[a-z][A-Za-z0-9]*$`)
	for name, d := range own(t) {
		if !upperCamel.MatchString(name) {
			t.Errorf("type %s is not UpperCamel", name)
		}
		for _, f := range ownFields(d) {
			if !lowerCamel.MatchString(f.Name) {
				t.Errorf("%s.%s is not lowerCamel", name, f.Name)
			}
		}
		for _, v := range d.EnumValues {
			if !upperSnake.MatchString(v.Name) {
				t.Errorf("%s.%s is not UPPER_SNAKE", name, v.Name)
			}
		}
	}
}

func TestSchema_RootFieldsNameARole(t *testing.T) {
	types := own(t)
	for _, name := range []string{"Query", "Mutation", "Subscription"} {
		fields := ownFields(types[name])
		if len(fields) == 0 {
			t.Errorf("%s has no fields", name)
		}
		for _, f := range fields {
			if f.Directives.ForName("auth") == nil {
				t.Errorf("%s.%s has no @auth: say who may use it", name, f.Name)
			}
		}
	}
}

func TestSchema_Mutations(t *testing.T) {
	types := own(t)
	for _, f := range ownFields(types["Mutation"]) {
		noun := strings.ToUpper(f.Name[:1]) + f.Name[1:]
		if len(f.Arguments) != 1 || f.Arguments[0].Name != "input" || f.Arguments[0].Type.String() != noun+"Input!" {
			t.Errorf("%s must take exactly `input: %sInput!`", f.Name, noun)
		}
		if got := f.Type.String(); got != noun+"Payload" {
			t.Errorf("%s returns %s, must return a nullable %sPayload", f.Name, got, noun)
			continue
		}
		// These commit nothing: they have no revision of their own.
		volatile := slices.Contains([]string{"heartbeat", "answerAgentRequest", "reportPaths", "renewCertificate", "createSignIn", "verifyFeed", "testAlertTarget"}, f.Name)
		if !volatile && types[noun+"Payload"].Fields.ForName("revision") == nil {
			t.Errorf("%sPayload has no revision", noun)
		}
	}
}

func TestSchema_Lists(t *testing.T) {
	for name, d := range own(t) {
		for _, f := range ownFields(d) {
			if !strings.HasSuffix(f.Type.Name(), "Connection") {
				continue
			}
			if first := f.Arguments.ForName("first"); first == nil || first.DefaultValue == nil || first.DefaultValue.Raw != "20" {
				t.Errorf("%s.%s is a connection and must take `first: Int = 20`", name, f.Name)
			}
			if f.Arguments.ForName("after") == nil && f.Arguments.ForName("since") == nil {
				t.Errorf("%s.%s is a connection and must take `after`, or `since` on the change log", name, f.Name)
			}
		}
		for _, field := range []string{"edges", "nodes", "pageInfo"} {
			if strings.HasSuffix(name, "Connection") && d.Fields.ForName(field) == nil {
				t.Errorf("%s has no %s", name, field)
			}
		}
	}
}

func TestSchema_Subscriptions(t *testing.T) {
	types := own(t)
	for _, f := range ownFields(types["Subscription"]) {
		if !strings.HasSuffix(f.Name, "Changes") {
			if f.Arguments.ForName("since") != nil { // the transport tells the two kinds apart by it
				t.Errorf("subscription %s takes `since`: it must follow the change log and end in Changes", f.Name)
			}
			continue
		}
		if since := f.Arguments.ForName("since"); since == nil || since.Type.String() != "Cursor" {
			t.Errorf("%s must take `since: Cursor`", f.Name)
		}
		if initial := f.Arguments.ForName("initial"); initial == nil || initial.DefaultValue == nil || initial.DefaultValue.Raw != "true" {
			t.Errorf("%s must take `initial: Boolean = true`", f.Name)
		}
		for _, field := range []string{"cursor", "revision", "at", "kind", "reason", "actor", "previousStatus"} {
			if types[f.Type.Name()].Fields.ForName(field) == nil {
				t.Errorf("%s has no %s", f.Type.Name(), field)
			}
		}
	}
}

func TestSchema_DeprecationsNameTheirLastVersion(t *testing.T) {
	removal := regexp.MustCompile(`Version \d+\.\d+\.\d+ removes`)
	for name, d := range own(t) {
		for _, f := range ownFields(d) {
			if mark := f.Directives.ForName("deprecated"); mark != nil {
				reason := mark.Arguments.ForName("reason")
				if reason == nil || !removal.MatchString(reason.Value.Raw) {
					t.Errorf("%s.%s is deprecated without the version that removes it", name, f.Name)
				}
			}
		}
	}
}

// The generators do not notice a field of the struct that the schema or the client's selection lacks.
func TestSchema_HasEachFieldOfRuntime(t *testing.T) {
	types := own(t)
	text, err := os.ReadFile(root + "/client/operations.graphql")
	if err != nil {
		t.Fatal(err)
	}
	fragment := regexp.MustCompile(`(?s)fragment RuntimeFields .*?\n}`).FindString(string(text))
	for field := range reflect.TypeFor[model.Runtime]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if types["Runtime"].Fields.ForName(name) == nil || types["RuntimeInput"].Fields.ForName(name) == nil ||
			!slices.Contains(strings.Fields(fragment), name) {
			t.Errorf("%s must be in Runtime, RuntimeInput and the fragment RuntimeFields", name)
		}
	}
}
