package transport

import (
	"slices"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
)

// Generated clients send null for each optional field that the program leaves unset, so this API takes null to mean
// the same as an absent value. gqlgen doesn't: it skips the default, and turns a null ID into the text "null". The
// functions of this file therefore remove each null from a request before anything reads it. They run after the
// validation, which has refused null for non-null types. They leave the contents of scalars, such as a Map, as they are.

// dropNullLiterals removes the arguments, input fields and defaults of variables that a document writes as null.
func dropNullLiterals(doc *ast.QueryDocument) {
	for _, operation := range doc.Operations {
		for _, variable := range operation.VariableDefinitions {
			if variable.DefaultValue != nil && isNullLiteral(variable.DefaultValue) {
				variable.DefaultValue = nil
			} else if variable.DefaultValue != nil {
				dropNullFields(variable.DefaultValue)
			}
		}
		dropNullArguments(operation.SelectionSet)
	}
	for _, fragment := range doc.Fragments {
		dropNullArguments(fragment.SelectionSet)
	}
}

func dropNullArguments(set ast.SelectionSet) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.Field:
			s.Arguments = slices.DeleteFunc(s.Arguments, func(a *ast.Argument) bool { return isNullLiteral(a.Value) })
			for _, argument := range s.Arguments {
				dropNullFields(argument.Value)
			}
			dropNullArguments(s.SelectionSet)
		case *ast.InlineFragment:
			dropNullArguments(s.SelectionSet)
		}
	}
}

// dropNullFields removes the null fields from a literal input object, or from each object of a literal list.
func dropNullFields(value *ast.Value) {
	if value.Definition == nil || value.Definition.Kind != ast.InputObject {
		return
	}
	if value.Kind == ast.ObjectValue {
		isNull := func(field *ast.ChildValue) bool { return isNullLiteral(field.Value) }
		value.Children = slices.DeleteFunc(value.Children, isNull)
	}
	for _, child := range value.Children {
		dropNullFields(child.Value)
	}
}

func isNullLiteral(value *ast.Value) bool { return value.Kind == ast.NullValue }

// dropNullVariables removes the variables that are null, and the null fields within the others. A null variable that
// has a default gets that default.
func dropNullVariables(schema *ast.Schema, operation *graphql.OperationContext) {
	for _, variable := range operation.Operation.VariableDefinitions {
		name := variable.Variable
		switch value := operation.Variables[name]; {
		case value != nil:
			dropNullMembers(schema, variable.Definition, value)
		case variable.DefaultValue != nil:
			operation.Variables[name], _ = variable.DefaultValue.Value(nil) // the validation has accepted it
		default:
			delete(operation.Variables, name)
		}
	}
}

// dropNullMembers is dropNullFields for the value of a variable.
func dropNullMembers(schema *ast.Schema, of *ast.Definition, value any) {
	if of.Kind != ast.InputObject {
		return
	}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			dropNullMembers(schema, of, element)
		}
	case map[string]any:
		for _, field := range of.Fields {
			if member := value[field.Name]; member != nil {
				dropNullMembers(schema, schema.Types[field.Type.Name()], member)
			} else {
				delete(value, field.Name)
			}
		}
	}
}
