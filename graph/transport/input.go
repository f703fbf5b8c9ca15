package transport

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/model"
)

// rootFields returns the fields at the top of a validated selection, also those in fragments.
func rootFields(set ast.SelectionSet) (fields []*ast.Field) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.Field:
			fields = append(fields, s)
		case *ast.InlineFragment:
			fields = append(fields, rootFields(s.SelectionSet)...)
		case *ast.FragmentSpread:
			fields = append(fields, rootFields(s.Definition.SelectionSet)...)
		}
	}
	return fields
}

// takesBulk reports whether an operation may exceed Limits.Body: each of its root fields has an argument that can be
// large. A subscription never may, because it keeps its variables.
func takesBulk(schema *ast.Schema, operation *ast.OperationDefinition) bool {
	isBulkArgument := func(a *ast.ArgumentDefinition) bool {
		isFilter := a.Type.Name() == "Map" && !a.Type.NonNull // such as the annotations of a lookup
		return !isFilter && a.Type.Name() != "ID" && isBulk(schema, a.Type, nil)
	}
	for _, field := range rootFields(operation.SelectionSet) {
		if !slices.ContainsFunc(field.Definition.Arguments, isBulkArgument) {
			return false
		}
	}
	return operation.Operation != ast.Subscription
}

// isBulk reports whether an input type contains a list, a Map or Bytes. Filters, ids and enums only select, and don't
// count.
func isBulk(schema *ast.Schema, t *ast.Type, within []string) bool {
	name := t.Name()
	definition := schema.Types[name]
	if definition.Kind == ast.Enum || strings.Contains(name, "Filter") || slices.Contains(within, name) {
		return false
	}
	if t.Elem != nil || name == "Map" || name == "Bytes" {
		return true
	}
	return slices.ContainsFunc(definition.Fields, func(f *ast.FieldDefinition) bool {
		return isBulk(schema, f.Type, append(within, name))
	})
}

// memoryOfArguments estimates the memory, beyond memoryOfValues, for converting the variables of a request to the
// arguments of resolvers. gqlgen converts a variable again for each use.
func memoryOfArguments(schema *ast.Schema, operation *graphql.OperationContext, text []byte) int64 {
	meter := argumentMeter{
		schema:    schema,
		variables: operation.Operation.VariableDefinitions,
		uses:      estimateUses(operation),
	}
	for _, v := range meter.variables {
		if v.DefaultValue != nil {
			meter.total += int64(meter.uses[v.Variable]) * int64(len(v.DefaultValue.String()))
		}
	}
	request := struct{ Variables argumentMeter }{meter}
	_ = json.Unmarshal(text, &request) // parseParams reports what is malformed
	return request.Variables.total
}

// estimateUses returns how often each variable is converted. Below a root field, that may be for each element of a list.
func estimateUses(operation *graphql.OperationContext) map[string]int {
	uses, atRoot := map[string]int{}, map[string]int{}
	countVariables(uses, operation.Operation.SelectionSet)
	for _, fragment := range operation.Doc.Fragments {
		countVariables(uses, fragment.SelectionSet)
	}
	for _, field := range rootFields(operation.Operation.SelectionSet) {
		countArguments(atRoot, field.Arguments)
	}
	for name, all := range uses {
		uses[name] = atRoot[name] + max(0, all-atRoot[name])*model.MaxPage
	}
	return uses
}

// argumentMeter adds up the memory of variables, instead of decoding them. It reads only JSON that encoding/json has
// found valid, so it ignores the errors of its decoders.
type argumentMeter struct {
	schema    *ast.Schema
	variables ast.VariableDefinitionList
	uses      map[string]int
	total     int64
}

// UnmarshalJSON measures the object that has the variables.
func (m *argumentMeter) UnmarshalJSON(text []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if opening, _ := d.ReadToken(); opening.Kind() != '{' {
		return nil
	}
	for d.PeekKind() == '"' {
		name, _ := d.ReadToken()
		variable := m.variables.ForName(name.String())
		if variable == nil {
			_ = d.SkipValue()
			continue
		}
		uses, from := int64(m.uses[variable.Variable]), d.InputOffset()
		m.total += uses * m.measureStructs(d, variable.Definition)
		if uses > 1 {
			m.total += (uses - 1) * memoryOfValues(text[from:d.InputOffset()])
		}
	}
	return nil
}

// measureStructs reads a value of a type, or a list of them, and returns the memory of the structs that it becomes.
func (m *argumentMeter) measureStructs(d *jsontext.Decoder, of *ast.Definition) (total int64) {
	if of == nil || of.Kind != ast.InputObject {
		_ = d.SkipValue()
		return 0
	}
	switch opening, _ := d.ReadToken(); opening.Kind() {
	case '[':
		for d.PeekKind() != ']' && d.PeekKind() != 0 {
			total += m.measureStructs(d, of)
		}
	case '{':
		total = memoryPerField * int64(len(of.Fields))
		for d.PeekKind() == '"' {
			name, _ := d.ReadToken()
			var member *ast.Definition
			if field := of.Fields.ForName(name.String()); field != nil {
				member = m.schema.Types[field.Type.Name()]
			}
			total += m.measureStructs(d, member)
		}
	default:
		return 0
	}
	_, _ = d.ReadToken() // the closing bracket
	return total
}
