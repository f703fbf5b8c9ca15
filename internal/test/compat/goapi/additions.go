package goapi

import (
	"cmp"
	"go/types"
	"io/fs"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/test/compat/promise"
)

// Additions describes how the API has grown since the baseline.
type Additions struct {
	// Names has the new exported names, fields and methods, such as "registry.Options.Clock", sorted. It leaves
	// out generated code and the packages for users.
	Names []string
	// Exposed has the internal types that other modules could not reach before.
	Exposed []promise.Broken
}

// Additions compares the module with the baseline in files.
func (m *Module) Additions(files fs.FS) (Additions, error) {
	released, err := m.matchReleased(files)
	if err != nil {
		return Additions{}, err
	}
	api, err := m.reachAPI()
	if err != nil {
		return Additions{}, err
	}
	isExposed := func(object types.Object) bool { return released[object] == nil && isInternalType(object) }
	var added Additions
	for object := range api.found {
		switch {
		case isExposed(object):
			if user := api.via[object]; !isExposed(user) { // otherwise hiding that one hides both
				added.Exposed = append(added.Exposed, exposedType(object, user))
			}
		case !m.isForUsers(pathOf(object)) && !m.isGenerated(object):
			for _, name := range newNames(released[object], object) {
				added.Names = append(added.Names, strings.TrimPrefix(pathOf(object), m.Path+"/")+"."+name)
			}
		}
	}
	slices.Sort(added.Names)
	slices.SortFunc(added.Exposed, func(a, b promise.Broken) int { return cmp.Compare(a.What, b.What) })
	return added, nil
}

// matchReleased maps the module's declarations to those of the baseline. It follows the aliases of moved types.
func (m *Module) matchReleased(files fs.FS) (map[types.Object]types.Object, error) {
	old, err := m.readBaseline(files)
	if err != nil {
		return nil, err
	}
	released := map[types.Object]types.Object{}
	for _, path := range old.paths() {
		if !slices.Contains(m.packages, path) {
			continue // Breaks reports it
		}
		before, err := old.Import(path)
		if err != nil {
			return nil, err
		}
		now, err := m.importer.Import(path)
		if err != nil {
			return nil, err
		}
		for _, name := range before.Scope().Names() {
			was, is := before.Scope().Lookup(name), now.Scope().Lookup(name)
			if target(was) != nil && target(is) != nil {
				released[target(is)] = target(was)
			}
			if is != nil && released[is] == nil {
				released[is] = was
			}
		}
	}
	return released, nil
}

// isInternalType reports whether an object defines a type in an internal package, with something exported.
func isInternalType(object types.Object) bool {
	name, ok := object.(*types.TypeName)
	return ok && !name.IsAlias() && isInternal(pathOf(name)) && (name.Exported() || len(members(name)) > 0)
}

// newNames returns the exported names that a declaration has gained. A new declaration has no former one.
func newNames(former, object types.Object) []string {
	var names []string
	if former == nil && object.Exported() && !isInternal(pathOf(object)) {
		names = append(names, object.Name())
	}
	known := members(former)
	for _, member := range members(object) {
		if !slices.Contains(known, member) {
			names = append(names, object.Name()+"."+member)
		}
	}
	return names
}

// members returns the exported fields and methods that a type declares, and nothing for aliases and other objects.
func members(object types.Object) []string {
	name, ok := object.(*types.TypeName)
	if !ok || name.IsAlias() {
		return nil
	}
	var names []string
	add := func(member types.Object) {
		if member.Exported() {
			names = append(names, member.Name())
		}
	}
	for method := range name.Type().(*types.Named).Methods() {
		add(method)
	}
	switch t := name.Type().Underlying().(type) {
	case *types.Struct:
		for field := range t.Fields() {
			add(field)
		}
	case *types.Interface:
		for method := range t.ExplicitMethods() {
			add(method)
		}
	}
	return names
}
