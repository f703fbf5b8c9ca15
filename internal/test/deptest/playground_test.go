package deptest_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/validator"
)

// readTabs returns the operations of all tabs of the playground as one document.
func readTabs(t *testing.T) string {
	const dir = "server/console/ui/tabs"
	files, err := filepath.Glob(filepath.Join(root, dir, "*.graphql"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no tabs: %v", err)
	}
	var all strings.Builder
	for _, file := range files {
		all.WriteString(readText(t, dir, filepath.Base(file)))
	}
	return all.String()
}

func TestPlayground_UsesNothingDeprecated(t *testing.T) {
	schema := loadSchema(t)
	document, errs := gqlparser.LoadQueryWithRules(schema, readTabs(t), nil)
	if errs != nil {
		t.Fatal(errs)
	}
	checkUse := func(name string, directives ast.DirectiveList) {
		if directives.ForName("deprecated") != nil {
			t.Errorf("a tab uses %s, which is deprecated", name)
		}
	}
	var events validator.Events
	events.OnField(func(_ *validator.Walker, f *ast.Field) {
		checkUse(f.Name, f.Definition.Directives)
		for _, a := range f.Arguments {
			checkUse(a.Name, f.Definition.Arguments.ForName(a.Name).Directives)
		}
	})
	events.OnValue(func(_ *validator.Walker, v *ast.Value) {
		if v.Kind != ast.ObjectValue || v.Definition.Kind != ast.InputObject {
			return
		}
		for _, child := range v.Children {
			checkUse(child.Name, v.Definition.Fields.ForName(child.Name).Directives)
		}
	})
	validator.Walk(schema, document, &events)
}

func TestPlayground_HasTheOperationsOfTheREADME(t *testing.T) {
	compact := strings.NewReplacer(" ", "", "\n", "", ",", "").Replace
	tabs := compact(readTabs(t))
	for _, block := range fence.FindAllStringSubmatch(readText(t, "README.md"), -1) {
		if block[1] == "graphql" && !strings.Contains(tabs, compact(block[2])) {
			t.Errorf("no tab has this:\n%s", block[2])
		}
	}
}
