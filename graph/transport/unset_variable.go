package transport

import (
	"slices"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/model"
)

// checkUnsetVariables returns INVALID if a variable without a value stands inside the literal of a scalar, such as a
// Map. The parser would drop that member, so the selector {app: "shop", env: $env} would match every environment. Call
// it after dropNullVariables.
func checkUnsetVariables(operation *graphql.OperationContext) error {
	for _, variable := range operation.Operation.VariableDefinitions {
		if _, isSet := operation.Variables[variable.Variable]; !isSet {
			return checkUnsetInSelection(operation.Operation.SelectionSet, operation.Variables)
		}
	}
	return nil
}

func checkUnsetInSelection(set ast.SelectionSet, variables map[string]any) error {
	for _, selection := range set {
		var directives ast.DirectiveList
		var arguments ast.ArgumentList
		var below ast.SelectionSet
		switch s := selection.(type) {
		case *ast.Field:
			directives, arguments, below = s.Directives, s.Arguments, s.SelectionSet
		case *ast.InlineFragment:
			directives, below = s.Directives, s.SelectionSet
		case *ast.FragmentSpread:
			directives, below = s.Directives, s.Definition.SelectionSet
		}
		if isLeftOut(directives, variables) {
			continue
		}
		for _, argument := range arguments {
			if path, name := findUnsetInScalar(argument.Value, variables, false); name != "" {
				return model.InvalidField(pathText(slices.Concat(ast.Path{ast.PathName(argument.Name)}, path)),
					"the variable $%s has no value; give it one, or remove that member from the object", shorten(name))
			}
		}
		if err := checkUnsetInSelection(below, variables); err != nil {
			return err
		}
	}
	return nil
}

// isLeftOut reports whether @skip or @include takes a selection out of the operation.
func isLeftOut(directives ast.DirectiveList, variables map[string]any) bool {
	if skip := directives.ForName("skip"); skip != nil && skip.ArgumentMap(variables)["if"] == true {
		return true
	}
	include := directives.ForName("include")
	return include != nil && include.ArgumentMap(variables)["if"] == false
}

// findUnsetInScalar returns the path and the name of the first variable that has no value, and stands inside the literal
// of a scalar. The name is empty if there is none.
func findUnsetInScalar(value *ast.Value, variables map[string]any, isInScalar bool) (path ast.Path, name string) {
	if value.Kind == ast.Variable {
		if _, isSet := variables[value.Raw]; isInScalar && !isSet {
			return nil, value.Raw
		}
		return nil, ""
	}
	isScalarObject := value.Kind == ast.ObjectValue && value.Definition != nil && value.Definition.Kind == ast.Scalar
	for k, child := range value.Children {
		if below, name := findUnsetInScalar(child.Value, variables, isInScalar || isScalarObject); name != "" {
			return slices.Concat(ast.Path{stepTo(value, k)}, below), name
		}
	}
	return nil, ""
}
