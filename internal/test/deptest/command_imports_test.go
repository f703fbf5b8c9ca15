package deptest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const commandsFolder = "cmd/muster/internal/"

// commandPackages reads the packages in commandsFolder. It reads syntax only, so it sees the files of every build.
type commandPackages struct {
	hasCommands map[string]bool     // by the folder of the package
	imports     map[string][]string // by file
}

func newCommandPackages() *commandPackages {
	return &commandPackages{hasCommands: map[string]bool{}, imports: map[string][]string{}}
}

func (c *commandPackages) addFile(t *testing.T, name string, data []byte) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, data, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range file.Imports {
		c.imports[name] = append(c.imports[name], relative(strings.Trim(spec.Path.Value, `"`)))
	}
	if slices.ContainsFunc(file.Decls, exportsCommand) {
		c.hasCommands[path.Dir(name)] = true
	}
}

// exportsCommand reports whether a declaration is a function such as HostCommand, which returns commands for the root.
func exportsCommand(d ast.Decl) bool {
	f, isFunction := d.(*ast.FuncDecl)
	if !isFunction || !f.Name.IsExported() || f.Type.Results == nil {
		return false
	}
	isNamedSo := strings.HasSuffix(strings.TrimSuffix(f.Name.Name, "s"), "Command")
	return isNamedSo && strings.HasSuffix(types.ExprString(f.Type.Results.List[0].Type), "*cobra.Command")
}

// importsOfCommands returns each import of a package with commands.
func (c *commandPackages) importsOfCommands() (found []string) {
	for _, name := range slices.Sorted(maps.Keys(c.imports)) {
		for _, imported := range c.imports[name] {
			if c.hasCommands[imported] {
				found = append(found, name+" imports "+imported)
			}
		}
	}
	return found
}

// Only cmd/muster/cli imports the package of a noun's commands. So each noun can be read and changed alone, and a
// shared package cannot lead from one noun to another either.
func TestImports_NoCommandImportsAnotherNoun(t *testing.T) {
	c := newCommandPackages()
	eachFile(t, func(name string, data []byte) {
		if strings.HasPrefix(name, commandsFolder) && isHandWritten(name, data) && !strings.HasSuffix(name, "_test.go") {
			c.addFile(t, name, data)
		}
	})
	if len(c.hasCommands) < 10 {
		t.Fatalf("only %d packages with commands were found", len(c.hasCommands))
	}
	for _, found := range c.importsOfCommands() {
		t.Errorf("%s, which has commands: move what both need into a package without commands, such as await or "+
			"describe, or add the verb to its noun in cmd/muster/cli/commands.go", found)
	}
}

func TestImports_TheRuleForCommandsFindsAnImport(t *testing.T) {
	const prefix = module + "/" + commandsFolder
	c := newCommandPackages()
	c.addFile(t, commandsFolder+"node/node.go", []byte(`package node; func Command() *cobra.Command`))
	c.addFile(t, commandsFolder+"kit/command.go", []byte(`package kit; func NewGroup() *cobra.Command`))
	c.addFile(t, commandsFolder+"app/app.go", []byte(`package app; import ("`+prefix+`kit"; "`+prefix+`node")`))

	want := []string{"cmd/muster/internal/app/app.go imports cmd/muster/internal/node"}
	if got := c.importsOfCommands(); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
