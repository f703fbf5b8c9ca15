package deptest_test

import (
	"go/parser"
	"go/token"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
)

// platformTables are the packages with the tables and the operations of the platform.
var platformTables = []string{"server/resources/appstate", "server/resources/appclaims"}

// eachImport calls visit with each import of each Go file in some packages.
func eachImport(t *testing.T, packages []string, visit func(file, imported string)) {
	t.Helper()
	count := 0
	eachFile(t, func(file string, data []byte) {
		if !strings.HasSuffix(file, ".go") || !anyMatches(packages, path.Dir(file)) {
			return
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, data, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			count++
			visit(file, relative(strings.Trim(spec.Path.Value, `"`)))
		}
	})
	if count == 0 {
		t.Fatalf("found no imports in %q", packages)
	}
}

// The levels alone would let the core read apps, because the platform's tables lie below it.
func TestCore_ReadsNoTableOfThePlatform(t *testing.T) {
	core := []string{"server/store/...", "server/base/...", "server/health/...", "server/core/..."}
	eachImport(t, core, func(file, imported string) {
		isOfCore := !strings.HasSuffix(file, "_test.go") && !anyMatches(platformTables, path.Dir(file))
		if isOfCore && anyMatches(platformTables, imported) {
			t.Errorf("%s imports %s: use an extension point of docs/architecture.md", file, imported)
		}
	})
}

// A test of the core opens no registry, so it fails as soon as the core needs a table of the platform.
func TestCore_IsTestedWithoutThePlatform(t *testing.T) {
	platform := append([]string{"server/platform/...", "server/insight/...", "server/registry/..."}, platformTables...)
	eachImport(t, []string{"server/core/..."}, func(file, imported string) {
		if anyMatches(platform, imported) {
			t.Errorf("%s imports %s: use server/core/fixture, or move the test to the platform", file, imported)
		}
	})
}

// wantCount fails if a number that may only fall has risen. It also fails if the number has fallen, so that the limit
// follows it.
func wantCount(t *testing.T, what string, found []string, limit int) {
	t.Helper()
	switch {
	case len(found) > limit:
		t.Errorf("there are %d %s, and the limit is %d: put the new rule into the platform, or let the core read plain "+
			"data, such as a field of Owner. They are:\n%s", len(found), what, limit, strings.Join(found, "\n"))
	case len(found) < limit:
		t.Errorf("there are only %d %s: lower the limit of %d in this test", len(found), what, limit)
	}
}

// The core calls the areas of server/resources, and some of their files read the platform's tables. So the core still
// links these tables, which a test of its own imports cannot see. The number of such files may only fall.
func TestCore_LinksThePlatformThroughNoFurtherFile(t *testing.T) {
	const limit = 82
	var files []string
	eachImport(t, []string{"server/resources/..."}, func(file, imported string) {
		isOfArea := !strings.HasSuffix(file, "_test.go") && !anyMatches(platformTables, path.Dir(file))
		if isOfArea && anyMatches(platformTables, imported) && !slices.Contains(files, file) {
			files = append(files, file)
		}
	})
	wantCount(t, "files of server/resources that import the platform's tables", files, limit)
}

// Each optional function is a place where the core behaves differently with the platform, and where the core's own tests
// see only the case without it.
func TestCore_GetsNoFurtherFunctionFromThePlatform(t *testing.T) {
	extension := optionalFunctions(reflect.TypeFor[state.Extension]())
	wantCount(t, "optional functions in state.Extension", extension, 6)

	platform := optionalFunctions(reflect.TypeFor[core.Platform]())
	wantCount(t, "optional functions in core.Platform", platform, 4)
}

// optionalFunctions returns the names of the functions in a struct, also of those in its structs and interfaces.
func optionalFunctions(of reflect.Type) (names []string) {
	for field := range of.Fields() {
		switch field.Type.Kind() {
		case reflect.Func:
			names = append(names, field.Name)
		case reflect.Struct:
			names = append(names, optionalFunctions(field.Type)...)
		case reflect.Interface:
			for method := range field.Type.Methods() {
				names = append(names, field.Name+"."+method.Name)
			}
		}
	}
	return names
}
