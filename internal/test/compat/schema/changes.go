package schema

import (
	"fmt"
	"slices"

	"github.com/vektah/gqlparser/v2/ast"
)

// Change is one difference between two schemas.
type Change struct {
	Type        string // name of the change in graphql-js, such as FIELD_REMOVED
	Subject     string // schema coordinate of what has changed, such as Node.addr
	Description string
}

// Changes returns the differences that graphql-js calls breaking or dangerous: those of types, then those of
// directives, both ordered by name.
func Changes(old, now *ast.Schema) []Change {
	d := &differ{}
	d.types(old, now)
	for _, name := range sortedKeys(old.Directives) {
		d.directive(old.Directives[name], now.Directives[name])
	}
	return d.found
}

type differ struct{ found []Change }

func (d *differ) add(kind, subject, format string, args ...any) {
	d.found = append(d.found, Change{kind, subject, fmt.Sprintf(format, args...)})
}

func (d *differ) types(old, now *ast.Schema) {
	before, after := referenced(old), referenced(now)
	for _, name := range sortedKeys(before) {
		switch was, is := before[name], after[name]; {
		case is == nil && was.BuiltIn:
			d.add("TYPE_REMOVED", name, "Standard scalar %s was removed because it is not referenced anymore.", name)
		case is == nil:
			d.add("TYPE_REMOVED", name, "%s was removed.", name)
		case was.Kind != is.Kind:
			d.add("TYPE_CHANGED_KIND", name, "%s changed from %s to %s.", name, kindName(was.Kind), kindName(is.Kind))
		default:
			d.definition(was, is)
		}
	}
}

// referenced returns the types of a schema, except for standard scalars that the schema doesn't use.
func referenced(s *ast.Schema) map[string]*ast.Definition {
	used := map[string]bool{"String": true, "Boolean": true} // introspection uses them
	use := func(arguments ast.ArgumentDefinitionList) {
		for _, a := range arguments {
			used[a.Type.Name()] = true
		}
	}
	for _, t := range s.Types {
		for _, f := range t.Fields {
			used[f.Type.Name()] = true
			use(f.Arguments)
		}
	}
	for _, directive := range s.Directives {
		use(directive.Arguments)
	}
	types := map[string]*ast.Definition{}
	for name, t := range s.Types {
		if !t.BuiltIn || t.Kind != ast.Scalar || used[name] {
			types[name] = t
		}
	}
	return types
}

// definition compares two types of the same kind.
func (d *differ) definition(was, is *ast.Definition) {
	switch was.Kind {
	case ast.Enum:
		d.names(valuesOf(was), valuesOf(is), func(v string) {
			d.add("VALUE_REMOVED_FROM_ENUM", was.Name+"."+v, "Enum value %s.%s was removed.", was.Name, v)
		}, func(v string) {
			d.add("VALUE_ADDED_TO_ENUM", was.Name+"."+v, "Enum value %s.%s was added.", was.Name, v)
		})
	case ast.Union:
		d.names(was.Types, is.Types, func(t string) {
			d.add("TYPE_REMOVED_FROM_UNION", was.Name, "%s was removed from union type %s.", t, was.Name)
		}, func(t string) { d.add("TYPE_ADDED_TO_UNION", was.Name, "%s was added to union type %s.", t, was.Name) })
	case ast.InputObject:
		d.input(was, is)
	case ast.Object, ast.Interface:
		d.fields(was, is)
		d.names(was.Interfaces, is.Interfaces, func(i string) {
			d.add("IMPLEMENTED_INTERFACE_REMOVED", was.Name, "%s no longer implements interface %s.", was.Name, i)
		}, func(i string) {
			d.add("IMPLEMENTED_INTERFACE_ADDED", was.Name, "%s added to interfaces implemented by %s.", i, was.Name)
		})
	}
}

// names calls removed for each name that is only in was, and added for each name that is only in is.
func (d *differ) names(was, is []string, removed, added func(string)) {
	for _, name := range is {
		if !slices.Contains(was, name) {
			added(name)
		}
	}
	for _, name := range was {
		if !slices.Contains(is, name) {
			removed(name)
		}
	}
}

func (d *differ) input(was, is *ast.Definition) {
	for _, f := range is.Fields {
		switch {
		case was.Fields.ForName(f.Name) != nil:
		case f.Type.NonNull && f.DefaultValue == nil:
			d.add("REQUIRED_INPUT_FIELD_ADDED", was.Name+"."+f.Name,
				"A required field %s.%s was added.", was.Name, f.Name)
		default:
			d.add("OPTIONAL_INPUT_FIELD_ADDED", was.Name+"."+f.Name,
				"An optional field %s.%s was added.", was.Name, f.Name)
		}
	}
	for _, old := range was.Fields {
		f := is.Fields.ForName(old.Name)
		if f == nil {
			d.add("FIELD_REMOVED", was.Name+"."+old.Name, "Field %s.%s was removed.", was.Name, old.Name)
		} else if !safeInput(old.Type, f.Type) {
			d.add("FIELD_CHANGED_KIND", was.Name+"."+old.Name,
				"Field %s.%s changed type from %s to %s.", was.Name, old.Name, old.Type, f.Type)
		} else {
			name := was.Name + "." + old.Name
			d.defaultValue("INPUT_FIELD_DEFAULT_VALUE_CHANGE", name, name, old.DefaultValue, f.DefaultValue)
		}
	}
}

// defaultValue reports if the argument or input field called name has lost its default, or has another one.
func (d *differ) defaultValue(kind, subject, name string, was, is *ast.Value) {
	switch {
	case was == nil:
	case is == nil:
		d.add(kind, subject, "%s defaultValue was removed.", name)
	case literal(was) != literal(is):
		d.add(kind, subject, "%s has changed defaultValue from %s to %s.", name, literal(was), literal(is))
	}
}

func (d *differ) fields(was, is *ast.Definition) {
	for _, old := range was.Fields {
		f := is.Fields.ForName(old.Name)
		if f == nil {
			d.add("FIELD_REMOVED", was.Name+"."+old.Name, "Field %s.%s was removed.", was.Name, old.Name)
			continue
		}
		d.arguments(was.Name+"."+old.Name, old.Arguments, f.Arguments)
		if !safeOutput(old.Type, f.Type) {
			d.add("FIELD_CHANGED_KIND", was.Name+"."+old.Name,
				"Field %s.%s changed type from %s to %s.", was.Name, old.Name, old.Type, f.Type)
		}
	}
}

func (d *differ) arguments(of string, was, is ast.ArgumentDefinitionList) {
	for _, old := range was {
		if a := is.ForName(old.Name); a == nil {
			d.add("ARG_REMOVED", of, "Argument %s(%s:) was removed.", of, old.Name)
		} else {
			d.argument(of, old, a)
		}
	}
	for _, a := range is {
		switch {
		case was.ForName(a.Name) != nil:
		case a.Type.NonNull && a.DefaultValue == nil:
			d.add("REQUIRED_ARG_ADDED", of, "A required argument %s(%s:) was added.", of, a.Name)
		default:
			d.add("OPTIONAL_ARG_ADDED", of, "An optional argument %s(%s:) was added.", of, a.Name)
		}
	}
}

// argument compares two versions of an argument of a field or directive.
func (d *differ) argument(of string, was, is *ast.ArgumentDefinition) {
	name := of + "(" + was.Name + ":)"
	if !safeInput(was.Type, is.Type) {
		d.add("ARG_CHANGED_KIND", of, "Argument %s has changed type from %s to %s.", name, was.Type, is.Type)
		return
	}
	d.defaultValue("ARG_DEFAULT_VALUE_CHANGE", of, name, was.DefaultValue, is.DefaultValue)
}

func (d *differ) directive(was, is *ast.DirectiveDefinition) {
	if is == nil {
		d.add("DIRECTIVE_REMOVED", "@"+was.Name, "Directive @%s was removed.", was.Name)
		return
	}
	for _, a := range is.Arguments {
		if was.Arguments.ForName(a.Name) == nil && a.Type.NonNull && a.DefaultValue == nil {
			d.add("REQUIRED_DIRECTIVE_ARG_ADDED", "@"+was.Name,
				"A required argument @%s(%s:) was added.", was.Name, a.Name)
		}
	}
	for _, old := range was.Arguments {
		if a := is.Arguments.ForName(old.Name); a == nil {
			d.add("DIRECTIVE_ARG_REMOVED", "@"+was.Name, "Argument @%s(%s:) was removed.", was.Name, old.Name)
		} else {
			d.argument("@"+was.Name, old, a)
		}
	}
	if was.IsRepeatable && !is.IsRepeatable {
		d.add("DIRECTIVE_REPEATABLE_REMOVED", "@"+was.Name, "Repeatable flag was removed from @%s.", was.Name)
	}
	for _, location := range was.Locations {
		if !slices.Contains(is.Locations, location) {
			d.add("DIRECTIVE_LOCATION_REMOVED", "@"+was.Name, "%s was removed from @%s.", location, was.Name)
		}
	}
}
