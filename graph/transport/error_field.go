package transport

import (
	"context"
	"slices"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
)

// An error names its field by the path in the input, such as checks[1].interval, whichever step has refused the value.

// placeField returns the whole path of a field that a resolver has named. A check knows only the object that it gets, so
// the image of a job is `image`. In the input of createJob, it is job.image.
func (h *Handler) placeField(ctx context.Context, field string) string {
	fc := graphql.GetFieldContext(ctx)
	if field == "" || fc == nil || fc.Field.Field == nil || fc.Field.Definition == nil {
		return field
	}
	var top ast.FieldList
	for _, argument := range fc.Field.Definition.Arguments {
		top = append(top, &ast.FieldDefinition{Name: argument.Name, Type: argument.Type})
	}
	if input := top.ForName("input"); input != nil {
		top = h.schema.Types[input.Type.Name()].Fields
	}
	first := field[:strings.IndexAny(field+".", ".[")]
	if top.ForName(first) != nil {
		return field
	}
	for _, part := range top {
		if part.Type.Elem == nil && h.schema.Types[part.Type.Name()].Fields.ForName(first) != nil {
			return part.Name + "." + field
		}
	}
	return field
}

// variableOf returns the field for a path such as variable.new.type. The name of a variable is the client's choice, so
// the place of the variable's first use replaces it.
func variableOf(ctx context.Context, path ast.Path) string {
	if len(path) < 2 || !graphql.HasOperationContext(ctx) {
		return ""
	}
	name, _ := path[1].(ast.PathName)
	operation := graphql.GetOperationContext(ctx)
	use := firstUse(operation.Operation.SelectionSet, string(name))
	for _, fragment := range operation.Doc.Fragments {
		if use == nil {
			use = firstUse(fragment.SelectionSet, string(name))
		}
	}
	return pathText(slices.Concat(use, path[2:]))
}

// firstUse returns the path of a variable in the first argument that has it, or nil. It follows no named fragment.
func firstUse(set ast.SelectionSet, variable string) (path ast.Path) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.InlineFragment:
			path = firstUse(s.SelectionSet, variable)
		case *ast.Field:
			for _, argument := range s.Arguments {
				if below, found := pathIn(argument.Value, variable); found {
					return slices.Concat(ast.Path{ast.PathName(argument.Name)}, below)
				}
			}
			path = firstUse(s.SelectionSet, variable)
		}
		if path != nil {
			return path
		}
	}
	return nil
}

// pathIn returns the path of a variable within a value.
func pathIn(value *ast.Value, variable string) (path ast.Path, found bool) {
	for k, child := range value.Children {
		if below, found := pathIn(child.Value, variable); found {
			return slices.Concat(ast.Path{stepTo(value, k)}, below), true
		}
	}
	return nil, value.Kind == ast.Variable && value.Raw == variable
}

// stepTo returns the index or the name of a child of a list or an object.
func stepTo(value *ast.Value, child int) ast.PathElement {
	if value.Kind == ast.ListValue {
		return ast.PathIndex(child)
	}
	return ast.PathName(value.Children[child].Name)
}

// argumentOf returns the path of an argument, relative to its resolver.
func argumentOf(ctx context.Context, path ast.Path) string {
	own := graphql.GetFieldContext(ctx).Path()
	if len(path) <= len(own) {
		return ""
	}
	return pathText(path[len(own):])
}

// pathText omits the argument `input` of mutations, as the errors of resolvers do.
func pathText(path ast.Path) string {
	if len(path) > 1 && path[0] == ast.PathName("input") {
		path = path[1:]
	}
	return shorten(path.String())
}
