package cli_test

import (
	"cmp"
	"errors"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

const modulePath = "github.com/muster-cloud/muster"

// checksOnly matches the functions that read a setting without giving it an effect.
var checksOnly = regexp.MustCompile(`(?i)^validate|defaults$`)

const moduleRoot = "../../.."

// isCommandLine reports whether a package declares or reads flags. The others only get settings from such packages.
func isCommandLine(dir string) bool {
	name, isBelow := strings.CutPrefix(dir, "/cmd/muster/")
	return isBelow && !slices.Contains([]string{"render", "internal/doctor", "internal/sim", "internal/local"}, name)
}

// moduleSource is the type-checked source of this module. Other modules are left out, so nothing has to be compiled.
type moduleSource struct {
	t          *testing.T
	files      *token.FileSet
	info       types.Info
	packages   map[string]*types.Package
	functions  map[types.Object]*ast.FuncDecl
	cli        []*ast.FuncDecl
	serialized map[types.Object]bool // fields with a json tag
}

func loadModule(t *testing.T) *moduleSource {
	m := &moduleSource{
		t:          t,
		files:      token.NewFileSet(),
		info:       types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
		packages:   map[string]*types.Package{},
		functions:  map[types.Object]*ast.FuncDecl{},
		serialized: map[types.Object]bool{},
	}
	if _, err := m.Import(modulePath + "/cmd/muster/cli"); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *moduleSource) Import(path string) (*types.Package, error) {
	dir, own := strings.CutPrefix(path, modulePath)
	if !own || dir == "/graph/generated" {
		return nil, errors.ErrUnsupported
	}
	if m.packages[path] != nil {
		return m.packages[path], nil
	}
	listing, err := build.ImportDir(moduleRoot+dir, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	var files []*ast.File
	for _, name := range listing.GoFiles {
		file, err := parser.ParseFile(m.files, filepath.Join(listing.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			m.t.Fatal(err)
		}
		files = append(files, file)
	}
	config := types.Config{Importer: m, Error: func(error) {}}
	m.packages[path], _ = config.Check(path, m.files, files, &m.info) // the errors are about other modules
	for _, file := range files {
		m.index(file, isCommandLine(dir))
	}
	return m.packages[path], nil
}

func (m *moduleSource) index(file *ast.File, isCLI bool) {
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			m.functions[m.info.Defs[n.Name]] = n
			if isCLI {
				m.cli = append(m.cli, n)
			}
		case *ast.Field:
			for _, name := range n.Names {
				m.serialized[m.info.Defs[name]] = n.Tag != nil && strings.Contains(n.Tag.Value, "json:")
			}
		}
	}
}

// object returns the function, variable or field that an expression names, or whose address it wraps.
func (m *moduleSource) object(e ast.Expr) types.Object {
	switch e := e.(type) {
	case *ast.Ident:
		switch o := m.info.ObjectOf(e).(type) {
		case *types.Var:
			return o.Origin()
		case *types.Func:
			return o.Origin()
		default:
			return o
		}
	case *ast.SelectorExpr:
		return m.object(e.Sel)
	case *ast.UnaryExpr:
		return m.object(e.X)
	case *ast.IndexExpr:
		return m.object(e.X)
	case *ast.CallExpr:
		if len(e.Args) > 0 {
			return m.object(e.Args[0])
		}
	case *ast.CompositeLit:
		if len(e.Elts) > 0 {
			return m.object(e.Elts[0])
		}
	case *ast.KeyValueExpr:
		return m.object(e.Value)
	}
	return nil
}

// commandSource is the code that one command can reach.
type commandSource struct {
	*moduleSource
	constructor *ast.FuncDecl
	reached     map[ast.Node]bool
	named       map[*types.Named]bool
	dynamic     map[string]bool                 // names of the methods that are called through interfaces
	flows       map[types.Object][]types.Object // the fields to which a variable is copied; nil: another use
}

func (m *moduleSource) command(c *cobra.Command, run any) *commandSource {
	s := &commandSource{
		moduleSource: m,
		reached:      map[ast.Node]bool{},
		named:        map[*types.Named]bool{},
		dynamic:      map[string]bool{},
		flows:        map[types.Object][]types.Object{},
	}
	entry := reflect.ValueOf(run).Pointer()
	file, line := runtime.FuncForPC(entry).FileLine(entry)
	for _, f := range m.cli {
		from, to := m.files.Position(f.Pos()), m.files.Position(f.End())
		if strings.HasSuffix(file, strings.TrimPrefix(from.Filename, moduleRoot)) && from.Line <= line && line <= to.Line {
			s.constructor = f
		}
	}
	if s.constructor == nil {
		m.t.Fatalf("%s: RunE is not a function literal", c.CommandPath())
	}
	if s.constructor.Name.Name == "WithAPI" {
		return s.visitWrapped(c)
	}
	for node := range ast.Preorder(s.constructor) {
		if literal, ok := node.(*ast.FuncLit); ok && m.files.Position(literal.Pos()).Line == line {
			s.visit(literal)
		}
	}
	s.visitMethods()
	return s
}

var suffixOfShortcut = regexp.MustCompile(` \(\w+ \w+\)$`)

// visitWrapped finds the RunE of a command by its Short, because all commands share the function that WithAPI returns.
func (s *commandSource) visitWrapped(c *cobra.Command) *commandSource {
	found, wanted := 0, strconv.Quote(suffixOfShortcut.ReplaceAllString(c.Short, ""))
	for _, f := range s.cli {
		for node := range ast.Preorder(f) {
			short, _ := fieldOf(node, "Short").(*ast.BasicLit)
			run, isWrapped := fieldOf(node, "RunE").(*ast.CallExpr)
			if isWrapped && short != nil && short.Value == wanted {
				found++
				s.constructor = f
				s.visit(run)
			}
		}
	}
	if found != 1 {
		s.t.Fatalf("%s: %d commands with WithAPI have its Short as a literal; call Connect instead", c.CommandPath(), found)
	}
	s.visitMethods()
	return s
}

// fieldOf returns the value of a field if node is a composite literal that has it, and otherwise nil.
func fieldOf(node ast.Node, name string) ast.Expr {
	literal, ok := node.(*ast.CompositeLit)
	if !ok {
		return nil
	}
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == name {
			return pair.Value
		}
	}
	return nil
}

// visitMethods follows calls through interfaces, to the types that the reached code names.
func (s *commandSource) visitMethods() {
	for before := 0; before < len(s.reached); {
		before = len(s.reached)
		for t := range s.named {
			for method := range t.Methods() {
				if f := s.functions[method]; f != nil && (s.dynamic[s.methodKey(f.Name)] || calledByLibrary(method)) {
					s.visit(f)
				}
			}
		}
	}
}

func calledByLibrary(method *types.Func) bool {
	return method.Name() == "ServeHTTP" ||
		method.Exported() && strings.HasPrefix(method.Pkg().Path(), modulePath+"/graph")
}

// methodKey qualifies an unexported name with its package.
func (m *moduleSource) methodKey(name *ast.Ident) string {
	if name.IsExported() {
		return name.Name
	}
	return filepath.Dir(m.files.File(name.Pos()).Name()) + "." + name.Name
}

func (s *commandSource) visit(function ast.Node) {
	if f, ok := function.(*ast.FuncDecl); s.reached[function] || ok && checksOnly.MatchString(f.Name.Name) {
		return
	}
	s.reached[function] = true
	ast.PreorderStack(function, nil, func(node ast.Node, parents []ast.Node) bool {
		id, ok := node.(*ast.Ident)
		if !ok {
			return true
		}
		switch o := s.object(id).(type) {
		case *types.Var:
			s.noteUse(o, id, parents)
		case *types.TypeName:
			// kit.CLI is behind no interface, but libraries have functions with the names of its methods.
			if t, ok := o.Type().(*types.Named); ok && o.Name() != "CLI" {
				s.named[t] = true
			}
		case *types.Func, nil:
			if f := s.functions[o]; f != nil {
				s.visit(f)
			} else {
				s.dynamic[s.methodKey(id)] = true
			}
		}
		return true
	})
}

func (s *commandSource) noteUse(v types.Object, e ast.Expr, parents []ast.Node) {
	parent := parents[len(parents)-1]
	if selector, ok := parent.(*ast.SelectorExpr); ok && selector.Sel == e {
		e, parent = selector, parents[len(parents)-2]
	}
	var to types.Object
	switch p := parent.(type) {
	case *ast.KeyValueExpr:
		if p.Key == e {
			return
		}
		to = s.object(p.Key)
	case *ast.AssignStmt:
		if slices.Contains(p.Lhs, e) {
			return
		}
		if at := slices.Index(p.Rhs, e); at >= 0 {
			to = s.object(p.Lhs[at])
		}
	}
	s.flows[v] = append(s.flows[v], to)
}

// uses reports whether the command uses a variable or a copy of it.
func (s *commandSource) uses(v types.Object) bool {
	copies := []types.Object{v}
	for i := 0; i < len(copies); i++ {
		if copies[i] == nil || s.serialized[copies[i]] {
			return true
		}
		for _, to := range s.flows[copies[i]] {
			if !slices.Contains(copies, to) {
				copies = append(copies, to)
			}
		}
	}
	return false
}

var declaresFlag = regexp.MustCompile(`VarP?$`)

// variable returns the variable of a flag, from the declaration closest to the command's constructor. A flag whose name
// is in no declaration comes from a table, and gets the variable of the declaration that has a computed name.
func (s *commandSource) variable(flag string, inherited bool) (computed types.Object) {
	queue := []*ast.FuncDecl{s.constructor}
	arguments := map[types.Object]types.Object{}
	if inherited {
		declaresShared := func(f *ast.FuncDecl) bool { return f.Name.Name == "DeclareSharedFlags" }
		queue[0] = s.cli[slices.IndexFunc(s.cli, declaresShared)]
	}
	for i := 0; i < len(queue); i++ {
		for node := range ast.Preorder(queue[i]) {
			s.noteArguments(node, arguments)
			if id, ok := node.(*ast.Ident); ok {
				if f := s.functions[s.object(id)]; f != nil && slices.Contains(s.cli, f) && !slices.Contains(queue, f) {
					queue = append(queue, f)
				}
			}
			switch target, name := flagDeclaration(node); name := name.(type) {
			case *ast.BasicLit:
				if name.Value == strconv.Quote(flag) {
					return cmp.Or(arguments[s.object(target)], s.object(target))
				}
			case *ast.SelectorExpr:
				computed = s.object(target)
			}
		}
	}
	return computed
}

// noteArguments records the variable that a call passes for each parameter.
func (m *moduleSource) noteArguments(node ast.Node, arguments map[types.Object]types.Object) {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return
	}
	if f, ok := m.object(call.Fun).(*types.Func); ok {
		for i := range min(f.Signature().Params().Len(), len(call.Args)) {
			arguments[f.Signature().Params().At(i)] = m.object(call.Args[i])
		}
	}
}

// flagDeclaration recognizes f.IntVar(&target, name, …), flagvalue.SizeVar(f, &target, name, …) and
// target = f.Int(name, …).
func flagDeclaration(node ast.Node) (target, name ast.Expr) {
	switch n := node.(type) {
	case *ast.CallExpr:
		if len(n.Args) < 3 || !declaresFlag.MatchString(types.ExprString(n.Fun)) {
			break
		}
		if !strings.HasPrefix(types.ExprString(n.Fun), "flagvalue.") {
			return n.Args[0], n.Args[1]
		}
		return n.Args[1], n.Args[2]
	case *ast.AssignStmt:
		if call, ok := n.Rhs[0].(*ast.CallExpr); ok && len(call.Args) >= 3 {
			if name, ok := call.Args[0].(*ast.BasicLit); ok {
				return n.Lhs[0], name
			}
		}
	}
	return nil, nil
}
