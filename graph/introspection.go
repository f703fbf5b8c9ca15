package graph

import (
	"maps"
	"slices"

	"github.com/vektah/gqlparser/v2/ast"
)

// draftLocation is a directive location that the parser adds to @deprecated. The specification of October 2021 lacks
// it, and clients such as Python's gql refuse a schema that uses it.
const draftLocation = "DIRECTIVE_DEFINITION"

// portable returns a copy of a schema whose directives do not use draftLocation.
func portable(original *ast.Schema) *ast.Schema {
	schema := *original
	schema.Directives = maps.Clone(original.Directives)
	for name, shared := range original.Directives {
		directive := *shared
		directive.Locations = slices.DeleteFunc(slices.Clone(shared.Locations),
			func(l ast.DirectiveLocation) bool { return l == draftLocation })
		schema.Directives[name] = &directive
	}
	return &schema
}
