package goapi

import (
	"go/types"
	"maps"
	"slices"
)

// reach collects the declarations that form the promised API of the module: the exported names of importable packages,
// and all types that they refer to.
type reach struct {
	module *Module
	// found holds the collected declarations. The value is false for a generated type that the API only refers to: the
	// type must continue to exist, but its content may change.
	found   map[types.Object]bool
	visited map[types.Type]bool
	// via holds the first declaration that was seen to refer to each type.
	via     map[types.Object]types.Object
	current types.Object
}

// reachAPI collects the declarations of the module's API.
func (m *Module) reachAPI() (*reach, error) {
	r := &reach{
		module:  m,
		found:   map[types.Object]bool{},
		visited: map[types.Type]bool{},
		via:     map[types.Object]types.Object{},
	}
	for _, path := range m.packages {
		if isInternal(path) {
			continue
		}
		pkg, err := m.importer.Import(path)
		if err != nil {
			return nil, err
		}
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() && m.isPromised(object) {
				r.object(object, true)
			}
		}
	}
	return r, nil
}

// byPackage groups r.found by package.
func (r *reach) byPackage() map[*types.Package]map[types.Object]bool {
	packages := map[*types.Package]map[types.Object]bool{}
	for object, whole := range r.found {
		if packages[object.Pkg()] == nil {
			packages[object.Pkg()] = map[types.Object]bool{}
		}
		packages[object.Pkg()][object] = whole
	}
	return packages
}

// object adds a declaration and the types that it refers to. The argument whole states whether its content is promised.
// A later call can change this from false to true, for example for an alias that exports a generated type.
func (r *reach) object(object types.Object, whole bool) {
	before, known := r.found[object]
	if known && (before || !whole) {
		return
	}
	r.found[object] = whole
	user := r.current
	if !known {
		r.via[object] = user
	}
	r.current = object
	defer func() { r.current = user }()
	name, isType := object.(*types.TypeName)
	switch {
	case !isType:
		r.visit(object.Type())
	case name.IsAlias():
		if named, ok := types.Unalias(name.Type()).(*types.Named); ok && r.module.owns(pathOf(named.Obj())) {
			r.object(named.Origin().Obj(), true) // exported under another name
		}
		r.visit(types.Unalias(name.Type()))
	case whole:
		named := name.Type().(*types.Named)
		r.visit(named.Underlying())
		for method := range named.Methods() {
			if method.Exported() {
				r.visit(method.Type())
			}
		}
	}
}

// visit adds the module's named types that occur in t.
func (r *reach) visit(t types.Type) {
	if t == nil || r.visited[t] {
		return
	}
	r.visited[t] = true
	switch t := t.(type) {
	case *types.Alias:
		r.mention(t.Obj())
		r.visit(t.Rhs())
	case *types.Named:
		r.mention(t.Obj())
		for argument := range t.TypeArgs().Types() {
			r.visit(argument)
		}
	case *types.Map:
		r.visit(t.Key())
		r.visit(t.Elem())
	case interface{ Elem() types.Type }: // pointers, slices, arrays, channels
		r.visit(t.Elem())
	case *types.Signature:
		r.visit(t.Params())
		r.visit(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			r.visit(v.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				r.visit(f.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			r.visit(method.Type())
		}
		for embedded := range t.EmbeddedTypes() {
			r.visit(embedded)
		}
	case *types.TypeParam:
		r.visit(t.Constraint())
	}
}

// mention adds a type that the API refers to by name.
func (r *reach) mention(name *types.TypeName) {
	if r.module.owns(pathOf(name)) {
		r.object(name, r.module.isPromised(name))
	}
}

func pathOf(object types.Object) string {
	if object.Pkg() == nil {
		return ""
	}
	return object.Pkg().Path()
}

// inOrder returns objects in the order of the baseline: by kind, then by name.
func inOrder(objects map[types.Object]bool) []types.Object {
	kind := func(object types.Object) int {
		switch object.(type) {
		case *types.Const:
			return 0
		case *types.Var:
			return 1
		case *types.Func:
			return 2
		}
		return 3
	}
	return slices.SortedFunc(maps.Keys(objects), func(a, b types.Object) int {
		if by := kind(a) - kind(b); by != 0 {
			return by
		}
		return compareNames(a, b)
	})
}
