package deptest_test

import (
	"go/parser"
	"go/token"
	"path"
	"strings"
	"testing"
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
