package graph_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"
)

// This file derives requests from the schema: one for each place that accepts null.

// optionalValue is a place in the schema that accepts null: an argument, or an input field within an argument.
type optionalValue struct {
	schema    *ast.Schema
	operation string                 // query, mutation or subscription
	fields    []*ast.FieldDefinition // from the root field down to the field with the argument
	path      []inputValue           // the argument, and the input fields down to the place

	selection   string         // of the last field; default: __typename
	validValues map[string]any // of required input fields by their name, and of any input field by TYPE.NAME
}

// inputValue is an argument or an input field.
type inputValue struct {
	name string
	of   *ast.Type
}

// These stand for values in a request: one that is left out, an enum value, and a variable.
type (
	absent    struct{}
	enumValue string
	variable  string
)

// optionalValuesOf returns each optional argument of the schema, and each optional field of its input types. It reaches
// an object type by the shortest path, and an input type through each argument that contains it.
func optionalValuesOf(schema *ast.Schema) (all []optionalValue) {
	type visit struct {
		object *ast.Definition
		from   optionalValue
	}
	queue := []visit{
		{schema.Query, optionalValue{schema: schema, operation: "query"}},
		{schema.Mutation, optionalValue{schema: schema, operation: "mutation"}},
		{schema.Subscription, optionalValue{schema: schema, operation: "subscription"}},
	}
	isQueued := map[*ast.Definition]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, field := range queue[0].object.Fields {
			if strings.HasPrefix(field.Name, "__") {
				continue
			}
			at := queue[0].from
			at.fields = append(slices.Clone(at.fields), field)
			for _, argument := range field.Arguments {
				all = append(all, at.within(inputValue{argument.Name, argument.Type})...)
			}
			if result := schema.Types[field.Type.Name()]; result.Kind == ast.Object && !isQueued[result] {
				isQueued[result] = true
				queue = append(queue, visit{result, at})
			}
		}
	}
	return all
}

// within returns the optional values at and below the next step of a path.
func (o optionalValue) within(next inputValue) (all []optionalValue) {
	isRecursive := slices.ContainsFunc(o.path, func(step inputValue) bool { return step.of.Name() == next.of.Name() })
	o.path = append(slices.Clone(o.path), next)
	if !next.of.NonNull {
		all = append(all, o)
	}
	if isRecursive {
		return all
	}
	for _, field := range o.schema.Types[next.of.Name()].Fields {
		all = append(all, o.within(inputValue{field.Name, field.Type})...)
	}
	return all
}

func (o optionalValue) String() string {
	var names []string
	for _, field := range o.fields {
		names = append(names, field.Name)
	}
	for _, step := range o.path {
		names = append(names, step.name)
	}
	return strings.Join(names, ".")
}

// asLiteral returns a request without variables that has a value at the place.
func (o optionalValue) asLiteral(value any) request {
	return request{Query: o.document("", o.argument(o.path, value))}
}

// asOwnVariable returns a request that has a variable at the place, whose value is null.
func (o optionalValue) asOwnVariable() request {
	definition := fmt.Sprintf("($value: %s)", o.path[len(o.path)-1].of)
	return request{
		Query:     o.document(definition, o.argument(o.path, variable("value"))),
		Variables: map[string]any{"value": nil},
	}
}

// withinVariable returns a request whose whole argument is a variable, which has a value at the place.
func (o optionalValue) withinVariable(value any) request {
	argument := o.path[0]
	sent := request{Variables: map[string]any{}}
	sent.Query = o.document(fmt.Sprintf("($%s: %s)", argument.name, argument.of), variable(argument.name))
	setMember(sent.Variables, argument.name, o.argument(o.path, value))
	return sent
}

// argument returns the smallest valid value of the first step of a path that has a given value at the last step.
func (o optionalValue) argument(path []inputValue, last any) any {
	if len(path) == 1 {
		return last
	}
	object := o.requiredFieldsOf(o.schema.Types[path[0].of.Name()])
	setMember(object, path[1].name, o.argument(path[1:], last))
	if path[0].of.Elem != nil {
		return []any{object}
	}
	return object
}

func setMember(object map[string]any, name string, value any) {
	if _, isAbsent := value.(absent); !isAbsent {
		object[name] = value
	}
}

// document returns the text of the operation, with a value for the argument and made-up values for the required others.
func (o optionalValue) document(variables string, value any) string {
	text := ""
	last := len(o.fields) - 1
	if !o.schema.Types[o.fields[last].Type.Name()].IsLeafType() {
		text = "{ __typename " + o.selection + " }"
	}
	for index, field := range slices.Backward(o.fields) {
		arguments := map[string]any{}
		for _, argument := range field.Arguments {
			if argument.Type.NonNull && argument.DefaultValue == nil {
				arguments[argument.Name] = o.madeUp(argument.Name, argument.Type)
			}
		}
		if index == last {
			setMember(arguments, o.path[0].name, value)
		}
		if len(arguments) > 0 {
			text = "(" + literalMembers(arguments) + ") " + text
		}
		text = "{ " + field.Name + " " + text + " }"
	}
	return o.operation + " " + variables + " " + text
}

func (o optionalValue) requiredFieldsOf(input *ast.Definition) map[string]any {
	object := map[string]any{}
	for _, field := range input.Fields {
		if field.Type.NonNull && field.DefaultValue == nil {
			object[field.Name] = o.madeUp(field.Name, field.Type)
		}
		if value, isGiven := o.validValues[input.Name+"."+field.Name]; isGiven {
			object[field.Name] = value
		}
	}
	return object
}

// madeUp returns some value of a type.
func (o optionalValue) madeUp(name string, of *ast.Type) any {
	definition := o.schema.Types[of.Name()]
	switch {
	case o.validValues[name] != nil:
		return o.validValues[name]
	case of.Elem != nil:
		return []any{}
	case definition.Kind == ast.InputObject:
		return o.requiredFieldsOf(definition)
	case definition.Kind == ast.Enum:
		return enumValue(definition.EnumValues[0].Name)
	}
	return map[string]any{
		"ID": "a", "String": "a", "ReasonCode": "EXITED", "Bytes": "", "Int": 1, "Int64": 1, "Float": 1, "Boolean": true,
		"Time": "2026-01-02T03:04:05Z", "Duration": "1s", "Map": map[string]any{}, "JSON": map[string]any{},
	}[of.Name()]
}

// literal writes a value in the syntax of GraphQL.
func literal(value any) string {
	switch value := value.(type) {
	case enumValue:
		return string(value)
	case variable:
		return "$" + string(value)
	case map[string]any:
		return "{" + literalMembers(value) + "}"
	case []any:
		var elements []string
		for _, element := range value {
			elements = append(elements, literal(element))
		}
		return "[" + strings.Join(elements, ", ") + "]"
	}
	text, _ := json.Marshal(value)
	return string(text)
}

func literalMembers(object map[string]any) string {
	var members []string
	for _, name := range slices.Sorted(maps.Keys(object)) {
		members = append(members, name+": "+literal(object[name]))
	}
	return strings.Join(members, ", ")
}
