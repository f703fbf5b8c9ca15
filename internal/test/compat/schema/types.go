package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"
)

// safeOutput reports whether clients that expect a field of type was can read it as type is.
func safeOutput(was, is *ast.Type) bool {
	switch {
	case was.NonNull && !is.NonNull:
		return false
	case was.Elem != nil:
		return is.Elem != nil && safeOutput(was.Elem, is.Elem)
	}
	return is.Elem == nil && was.NamedType == is.NamedType
}

// safeInput reports whether each value that clients may send as type was is valid for type is.
func safeInput(was, is *ast.Type) bool {
	switch {
	case is.NonNull && !was.NonNull:
		return false
	case was.Elem != nil:
		return is.Elem != nil && safeInput(was.Elem, is.Elem)
	}
	return is.Elem == nil && was.NamedType == is.NamedType
}

// literal returns a value in GraphQL syntax, with the fields of objects sorted by name.
func literal(v *ast.Value) string {
	if len(v.Children) == 0 {
		return v.String()
	}
	var parts []string
	children := slices.Clone(v.Children)
	if v.Kind == ast.ObjectValue {
		slices.SortFunc(children, func(a, b *ast.ChildValue) int { return cmp.Compare(a.Name, b.Name) })
	}
	for _, child := range children {
		text := literal(child.Value)
		if v.Kind == ast.ObjectValue {
			text = child.Name + ": " + text
		}
		parts = append(parts, text)
	}
	if v.Kind == ast.ObjectValue {
		return "{ " + strings.Join(parts, ", ") + " }"
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func valuesOf(enum *ast.Definition) []string {
	var names []string
	for _, v := range enum.EnumValues {
		names = append(names, v.Name)
	}
	return names
}

func kindName(kind ast.DefinitionKind) string {
	switch kind {
	case ast.Scalar:
		return "a Scalar type"
	case ast.Object:
		return "an Object type"
	case ast.Interface:
		return "an Interface type"
	case ast.Union:
		return "a Union type"
	case ast.Enum:
		return "an Enum type"
	}
	return "an Input type"
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
