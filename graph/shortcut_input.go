package graph

import (
	"encoding/json/v2"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/scalar"
	"github.com/muster-cloud/muster/model"
)

// lookUp has the arguments of the field registrations.
type lookUp struct {
	filter    model.RegistrationFilter
	preferred bool
}

// set sets an argument. It returns false for an unknown one, or a value of another type.
func (l *lookUp) set(name string, v any) (ok bool) {
	switch name {
	case "cluster":
		l.filter.Cluster, ok = v.(string)
	case "protocol":
		l.filter.Protocol, ok = v.(string)
	case "service":
		l.filter.Service, ok = v.(string)
	case "address":
		l.filter.Address, ok = v.(string)
	case "annotations":
		annotations, err := scalar.UnmarshalMap(v)
		l.filter.Annotations, ok = &annotations, err == nil
	case "preferred":
		l.preferred, ok = v.(bool)
	}
	return ok
}

// lookUpReader returns a function that reads the arguments of registrations from variables, or nil.
func lookUpReader(field *ast.Field, definitions ast.VariableDefinitionList) func([]byte) (lookUp, bool) {
	type variable struct {
		argument, name string
		required       bool
	}
	var fixed lookUp
	var variables []variable
	for _, a := range field.Arguments {
		if a.Value.Kind != ast.Variable {
			if v, err := a.Value.Value(nil); err != nil || !fixed.set(a.Name, v) {
				return nil
			}
			continue
		}
		d := definitions.ForName(a.Value.Raw)
		if d.DefaultValue != nil || len(d.Directives) > 0 {
			return nil
		}
		variables = append(variables, variable{a.Name, d.Variable, d.Type.NonNull})
	}
	return func(text []byte) (lookUp, bool) {
		in, values := fixed, map[string]any(nil)
		if len(text) > 0 && json.Unmarshal(text, &values) != nil {
			return in, false
		}
		for _, v := range variables {
			if given := values[v.name]; (given != nil || v.required) && !in.set(v.argument, given) {
				return in, false
			}
		}
		return in, true
	}
}
