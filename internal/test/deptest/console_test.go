package deptest_test

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// relativeImport matches imports and re-exports of the console's own modules, also those of types only.
var relativeImport = regexp.MustCompile(`\b(?:from |import |import\()'(\.[^']*)'`)

// consoleImports returns the imports of each TypeScript module. A module's name lacks the extension and "/index".
func consoleImports(t *testing.T) map[string][]string {
	t.Helper()
	imports := map[string][]string{}
	eachFile(t, func(file string, data []byte) {
		file, ours := strings.CutPrefix(file, "server/console/ui/")
		ext := path.Ext(file)
		if !ours || ext != ".ts" && ext != ".tsx" {
			return
		}
		name := strings.TrimSuffix(strings.TrimSuffix(file, ext), "/index")
		for _, match := range relativeImport.FindAllStringSubmatch(string(data), -1) {
			imports[name] = append(imports[name], strings.TrimSuffix(path.Join(path.Dir(file), match[1]), "/index"))
		}
	})
	if len(imports) < 50 {
		t.Fatalf("only %d modules with imports were found", len(imports))
	}
	return imports
}

func TestImports_ConsoleHasNoCycle(t *testing.T) {
	imports := consoleImports(t)
	visited := map[string]bool{}
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		if i := slices.Index(importers, name); i >= 0 {
			t.Errorf("%s -> %s is a cycle of imports: move what they share into a module of its own",
				strings.Join(importers[i:], " -> "), name)
		}
		if visited[name] {
			return
		}
		visited[name] = true
		for _, imported := range imports[name] {
			visit(imported, append(importers, name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(imports)) {
		visit(name, nil)
	}
}
