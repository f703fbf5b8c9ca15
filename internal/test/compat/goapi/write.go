package goapi

import (
	"bytes"
	"cmp"
	"fmt"
	"go/constant"
	"go/format"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// extension is the file extension of the baseline. It excludes the files from the module's build.
const extension = ".go.txt"

// unnamed matches the names that the compiler gives to unnamed results.
var unnamed = regexp.MustCompile(`#rv\d+ `)

// WriteBaseline writes the promised API of the module to a directory, one file for each package.
func (m *Module) WriteBaseline(dir string) error {
	api, err := m.reachAPI()
	if err != nil {
		return err
	}
	for pkg, objects := range api.byPackage() {
		text, err := m.source(pkg, objects)
		if err != nil {
			return fmt.Errorf("write the API of %s: %w", pkg.Path(), err)
		}
		name := filepath.Join(dir, filepath.FromSlash(strings.TrimPrefix(pkg.Path(), m.Path)), pkg.Name()+extension)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writer writes the declarations of one package.
type writer struct {
	pkg     *types.Package
	imports map[string]string // path to name
	bytes.Buffer
}

// source returns the declarations of a package as Go source without function bodies.
func (m *Module) source(pkg *types.Package, objects map[types.Object]bool) ([]byte, error) {
	w := &writer{pkg: pkg, imports: map[string]string{}}
	for _, object := range inOrder(objects) {
		switch object := object.(type) {
		case *types.Const:
			text := value(object)
			if m.isOperationText(object) {
				text = `""`
			}
			fmt.Fprintf(w, "const %s %s = %s\n", object.Name(), w.constType(object), text)
		case *types.Var:
			fmt.Fprintf(w, "var %s %s\n", object.Name(), w.text(object.Type()))
		case *types.Func:
			fmt.Fprintf(w, "func %s%s\n", object.Name(), w.signature(object))
		case *types.TypeName:
			w.typeName(object, objects[object])
		}
	}
	var file bytes.Buffer
	fmt.Fprintf(&file, "package %s\n\nimport (\n", pkg.Name())
	for _, path := range slices.Sorted(maps.Keys(w.imports)) {
		name := w.imports[path]
		if strings.HasSuffix("/"+path, "/"+name) {
			name = "" // the import path ends with it
		}
		fmt.Fprintf(&file, "%s %q\n", name, path)
	}
	fmt.Fprintf(&file, ")\n\n%s", w.Bytes())
	text, err := format.Source(file.Bytes())
	if err != nil {
		return nil, fmt.Errorf("%w in\n%s", err, file.Bytes())
	}
	return text, nil
}

// typeName writes a type. If its content is promised, the methods follow.
func (w *writer) typeName(name *types.TypeName, whole bool) {
	if name.IsAlias() {
		fmt.Fprintf(w, "\ntype %s = %s\n", name.Name(), w.text(types.Unalias(name.Type())))
		return
	}
	named := name.Type().(*types.Named)
	fmt.Fprintf(w, "\ntype %s%s ", name.Name(), w.typeParams(named.TypeParams()))
	if _, isInterface := named.Underlying().(*types.Interface); isInterface && !whole {
		fmt.Fprintf(w, "interface{ generated%s() }\n", name.Name()) // implemented only here, so it may get methods
		return
	}
	if !whole {
		fmt.Fprintln(w, "struct{ _ [0]func() }")
		return
	}
	if structure, ok := named.Underlying().(*types.Struct); ok {
		w.structure(structure)
	} else {
		fmt.Fprintln(w, w.text(named.Underlying()))
	}
	for _, method := range slices.SortedFunc(named.Methods(), compareNames) {
		if method.Exported() {
			w.method(name, method)
		}
	}
}

func (w *writer) method(name *types.TypeName, method *types.Func) {
	receiver := name.Name()
	if list := method.Signature().RecvTypeParams(); list.Len() > 0 {
		var names []string
		for p := range list.TypeParams() {
			names = append(names, p.Obj().Name())
		}
		receiver += "[" + strings.Join(names, ", ") + "]"
	}
	if _, ok := types.Unalias(method.Signature().Recv().Type()).(*types.Pointer); ok {
		receiver = "*" + receiver
	}
	fmt.Fprintf(w, "func (%s) %s%s\n", receiver, method.Name(), w.signature(method))
}

// structure writes a struct without its private fields. If the struct isn't comparable, neither is the written one.
func (w *writer) structure(t *types.Struct) {
	fmt.Fprintln(w, "struct {")
	if !types.Comparable(t) {
		fmt.Fprintln(w, "_ [0]func()")
	}
	for f := range t.Fields() {
		switch {
		case f.Embedded():
			fmt.Fprintln(w, w.text(f.Type()))
		case f.Exported():
			fmt.Fprintf(w, "%s %s\n", f.Name(), w.text(f.Type()))
		}
	}
	fmt.Fprintln(w, "}")
}

func (w *writer) typeParams(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	var params []string
	for p := range list.TypeParams() {
		params = append(params, p.Obj().Name()+" "+w.text(p.Constraint()))
	}
	return "[" + strings.Join(params, ", ") + "]"
}

// signature returns the parameters and results of a function. Generic functions get an empty body, which Go requires.
func (w *writer) signature(f *types.Func) string {
	text := strings.TrimPrefix(w.text(f.Type()), "func")
	if f.Signature().TypeParams().Len() > 0 {
		text += " {}"
	}
	return text
}

// text returns a type in Go syntax and records the imports that it needs.
func (w *writer) text(t types.Type) string {
	text := types.TypeString(t, func(other *types.Package) string {
		if other == w.pkg {
			return ""
		}
		if w.imports[other.Path()] == "" {
			w.imports[other.Path()] = w.free(other.Name())
		}
		return w.imports[other.Path()]
	})
	return unnamed.ReplaceAllLiteralString(text, "")
}

// free returns an import name that is not in use: name, or name with a number.
func (w *writer) free(name string) string {
	for n, taken := 2, name; ; n++ {
		if !slices.Contains(slices.Collect(maps.Values(w.imports)), taken) {
			return taken
		}
		taken = name + strconv.Itoa(n)
	}
}

// constType returns the type of a constant, or an empty text if the constant is untyped.
func (w *writer) constType(c *types.Const) string {
	if basic, ok := c.Type().(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
		return ""
	}
	return w.text(c.Type())
}

// value returns the value of a constant in Go syntax. The values of untyped floats and runes keep their kind.
func value(c *types.Const) string {
	text := c.Val().ExactString()
	switch basic, _ := c.Type().(*types.Basic); {
	case c.Val().Kind() == constant.Float && strings.Contains(text, "/"):
		return strings.Replace(text, "/", ".0/", 1)
	case basic != nil && basic.Kind() == types.UntypedFloat:
		return text + ".0"
	case basic != nil && basic.Kind() == types.UntypedRune:
		return "'\\x00' + " + text
	}
	return text
}

func compareNames[T types.Object](a, b T) int { return cmp.Compare(a.Name(), b.Name()) }
