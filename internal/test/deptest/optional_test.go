package deptest_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

// optionals finds the interfaces that code asks for by type assertions. It reads syntax only, so it compiles nothing.
// A named type is known as "FOLDER.Name", and an interface literal by its text.
type optionals struct {
	literals map[string]string // the text of each interface of this module
	aliases  map[string]string
	asserted map[string]string // a file that asks for the type
	checked  []string          // the types in declarations `var _ Type = …`
}

func newOptionals() *optionals {
	return &optionals{
		literals: map[string]string{},
		aliases:  map[string]string{},
		asserted: map[string]string{},
		checked:  []string{"interface{Unwrap() []error}"}, // errors.Join has it, on a private type
	}
}

func (o *optionals) addFile(t *testing.T, name string, data []byte) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, data, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	dir, isTest := path.Dir(name), strings.HasSuffix(name, "_test.go")
	ast.Inspect(file, func(node ast.Node) bool {
		if v, ok := node.(*ast.ValueSpec); ok && v.Type != nil && len(v.Values) == 1 && v.Names[0].Name == "_" {
			o.checked = append(o.checked, typeKey(dir, file, v.Type))
		}
		if isTest {
			return true
		}
		if spec, ok := node.(*ast.TypeSpec); ok {
			if _, isInterface := spec.Type.(*ast.InterfaceType); isInterface {
				o.literals[dir+"."+spec.Name.Name] = types.ExprString(spec.Type)
			} else if spec.Assign.IsValid() {
				o.aliases[dir+"."+spec.Name.Name] = typeKey(dir, file, spec.Type)
			}
		}
		for _, asked := range assertedTypes(node) {
			o.asserted[typeKey(dir, file, asked)] = name
		}
		return true
	})
}

func assertedTypes(node ast.Node) (all []ast.Expr) {
	switch node := node.(type) {
	case *ast.TypeAssertExpr:
		if node.Type != nil {
			all = append(all, node.Type)
		}
	case *ast.TypeSwitchStmt:
		for _, clause := range node.Body.List {
			all = append(all, clause.(*ast.CaseClause).List...)
		}
	}
	return all
}

func typeKey(dir string, file *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return dir + "." + e.Name
	case *ast.IndexExpr:
		return typeKey(dir, file, e.X)
	case *ast.IndexListExpr:
		return typeKey(dir, file, e.X)
	case *ast.SelectorExpr:
		for _, spec := range file.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			name := path.Base(imported)
			if spec.Name != nil {
				name = spec.Name.Name
			}
			if isName(e.X, name) {
				return relative(imported) + "." + e.Sel.Name
			}
		}
	}
	return types.ExprString(e)
}

func (o *optionals) resolveAliases(key string) string {
	for o.aliases[key] != "" {
		key = o.aliases[key]
	}
	return key
}

// unchecked returns the optional interfaces without a check, each with a file that asks for it.
func (o *optionals) unchecked() (all []string) {
	checked := map[string]bool{}
	for _, key := range o.checked {
		checked[o.resolveAliases(key)] = true
	}
	for key, file := range o.asserted {
		key = o.resolveAliases(key)
		literal, named := o.literals[key]
		if (named || strings.HasPrefix(key, "interface{")) && !checked[key] && !checked[literal] {
			all = append(all, key+" in "+file)
		}
	}
	slices.Sort(all)
	return all
}

// Without a check, renaming a method turns a feature off and everything still compiles.
func TestOptionalInterfaces_HaveACheck(t *testing.T) {
	o := newOptionals()
	eachFile(t, func(name string, data []byte) {
		isTestTool := strings.Contains(name, "test/") // a check of a fake proves nothing
		if isHandWritten(name, data) && !isTestTool {
			o.addFile(t, name, data)
		}
	})
	for _, found := range o.unchecked() {
		t.Errorf("the optional interface %s has no check: add `var _ Interface = (*RealType)(nil)`; "+
			"if no package can name both, repeat the interface as a literal beside the type", found)
	}
}

func TestOptionalInterfaces_AreFound(t *testing.T) {
	const ask = "var _, _ = x.(d.Logs); "
	for _, c := range []struct{ name, code, want string }{
		{"an assertion", ask, "driver.Logs in agent/a.go"},
		{"a type switch", "func f() { switch x.(type) { case int, d.Logs: } }", "driver.Logs in agent/a.go"},
		{"a literal", "var _, _ = x.(interface{ Flush() })", "interface{Flush()} in agent/a.go"},
		{"a struct", "type s struct{}; var _, _ = x.(s)", ""},
		{"a check", ask + "var _ d.Logs = y", ""},
		{"a check of an alias", ask + "type logs = d.Logs; var _ logs = y", ""},
		{"a check of a copy", ask + "var _ interface{ Read() } = y", ""},
		{"an outdated copy", ask + "var _ interface{ Get() } = y", "driver.Logs in agent/a.go"},
	} {
		o := newOptionals()
		o.addFile(t, "driver/d.go", []byte("package driver; type Logs interface{ Read() }"))
		o.addFile(t, "agent/a.go", []byte(`package agent; import d "`+module+`/driver"; `+c.code))
		if got := strings.Join(o.unchecked(), ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
