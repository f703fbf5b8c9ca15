package deptest_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
)

// corePages are the pages for a reader who uses only nodes, instances and services.
var corePages = []string{
	"README.md",
	"docs/start/concepts.md",
	"docs/api/graphql.md",
	"docs/api/subscriptions.md",
	"docs/api/agents.md",
	"docs/guides/instances.md",
	"docs/guides/services.md",
}

// operationsOnPage returns the page's blocks of GraphQL, and the queries in the JSON of its curl commands.
func operationsOnPage(t *testing.T, page string) (operations []string) {
	t.Helper()
	text := readText(t, page)
	for _, block := range fence.FindAllStringSubmatch(text, -1) {
		if block[1] == "graphql" {
			operations = append(operations, block[2])
		}
	}
	for _, match := range regexp.MustCompile(`"query": *("(?:[^"\\]|\\.)*")`).FindAllStringSubmatch(text, -1) {
		var query string
		if err := json.Unmarshal([]byte(match[1]), &query); err != nil {
			t.Fatalf("%s: %s: %v", page, match[1], err)
		}
		operations = append(operations, query)
	}
	return operations
}

// A reader who generates a client from the core's file alone can run every operation on the core's pages.
// TestExample_Agent in graph/transport/audit checks the same for the requests of agent.mjs.
func TestCoreSchema_HasTheOperationsOfTheCorePages(t *testing.T) {
	core, count := apischema.LoadCore(), 0
	for _, page := range corePages {
		for _, operation := range operationsOnPage(t, page) {
			count++
			if _, errs := gqlparser.LoadQueryWithRules(core, operation, rules.NewDefaultRules()); len(errs) > 0 {
				t.Errorf("%s has an operation that needs more than %s: %v", page, apischema.CoreFile, errs)
			}
		}
	}
	if count < 10 {
		t.Errorf("found only %d operations", count)
	}
}

// A strict client refuses an answer with an enum value that it does not know, and the core's events can have any value,
// such as the ChangeKind APP.
func TestCoreSchema_HasEveryValueOfItsEnums(t *testing.T) {
	whole := apischema.Load()
	for name, definition := range apischema.LoadCore().Types {
		for _, value := range whole.Types[name].EnumValues {
			if definition.EnumValues.ForName(value.Name) == nil {
				t.Errorf("%s declares %s.%s: move it to %s", value.Position.Src.Name, name, value.Name, apischema.CoreFile)
			}
		}
	}
}

// A client of the core cannot send a field that only another file declares, so the server must not require that field.
func TestCoreSchema_HasEveryRequiredFieldOfItsInputs(t *testing.T) {
	whole := apischema.Load()
	for name, definition := range apischema.LoadCore().Types {
		if definition.Kind != ast.InputObject {
			continue
		}
		for _, field := range whole.Types[name].Fields {
			isRequired := field.Type.NonNull && field.DefaultValue == nil
			if isRequired && definition.Fields.ForName(field.Name) == nil {
				t.Errorf("%s adds the required field %s.%s: make it optional", field.Position.Src.Name, name, field.Name)
			}
		}
	}
}

func TestCoreSchema_HasNoTypeOrFieldForApps(t *testing.T) {
	forApps := regexp.MustCompile(`(App|Replica|Rollout|Job|Compose|Rehearsal)s?([A-Z]|$)`)
	for name, definition := range apischema.LoadCore().Types {
		if forApps.MatchString(name) {
			t.Errorf("%s declares %s: move it to graph/schema", apischema.CoreFile, name)
		}
		for _, field := range definition.Fields {
			if forApps.MatchString(strings.ToUpper(field.Name[:1]) + field.Name[1:]) {
				t.Errorf("%s declares %s.%s: move it to graph/schema", apischema.CoreFile, name, field.Name)
			}
		}
	}
}

// A test that derives its cases from the core's file alone would pass on a quarter of the mutations.
func TestSchema_IsLoadedByOnePackage(t *testing.T) {
	pathOfCore := regexp.MustCompile(`"(\S*/)?` + regexp.QuoteMeta(apischema.CoreFile) + `"`)
	eachFile(t, func(path string, data []byte) {
		isLoader := strings.HasPrefix(path, "internal/protocol/apischema/")
		if isHandWritten(path, data) && !isLoader && pathOfCore.Match(data) {
			t.Errorf("%s names %s, which is only a part of the schema: use apischema.Load", path, pathOfCore.Find(data))
		}
	})
}
