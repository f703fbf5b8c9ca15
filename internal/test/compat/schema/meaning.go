package schema

import (
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"
)

// meaning returns changes of behaviour that the types don't show: narrower access to fields, and new error codes.
func meaning(old, now *ast.Schema) []Change {
	d := &differ{}
	for _, name := range sortedKeys(old.Types) {
		was, is := old.Types[name], now.Types[name]
		if is == nil || was.Kind != is.Kind {
			continue
		}
		for _, f := range was.Fields {
			if same := is.Fields.ForName(f.Name); same != nil {
				d.access(name, f, same)
			}
		}
		if name == "ErrorCode" {
			d.names(valuesOf(was), valuesOf(is), func(string) {}, func(v string) {
				d.add("ERROR_CODE_ADDED", name+"."+v, "%s was added to %s.", v, name)
			})
		}
	}
	return d.found
}

// access reports the roles that can no longer use a field.
func (d *differ) access(of string, was, is *ast.FieldDefinition) {
	var lost []string
	allowed := callers(is)
	for _, role := range callers(was) {
		if !slices.Contains(allowed, role) {
			lost = append(lost, role)
		}
	}
	if len(lost) > 0 {
		d.add("ACCESS_NARROWED", of+"."+was.Name,
			"%s.%s can no longer be used by %s.", of, was.Name, strings.Join(lost, ", "))
	}
}

// callers returns the roles that may use a field. It returns none for an unknown access level: add a case for each new
// value of the schema's enum Access.
func callers(f *ast.FieldDefinition) []string {
	mark := f.Directives.ForName("auth")
	if mark == nil {
		return []string{"VIEWER", "OPERATOR", "ADMIN", "NODE", "REGISTRAR", "JOIN_TOKEN"}
	}
	switch mark.Arguments.ForName("requires").Value.Raw {
	case "ANY_KEY":
		return []string{"VIEWER", "OPERATOR", "ADMIN", "NODE", "REGISTRAR"}
	case "VIEWER":
		return []string{"VIEWER", "OPERATOR", "ADMIN"}
	case "OPERATOR":
		return []string{"OPERATOR", "ADMIN"}
	case "ADMIN":
		return []string{"ADMIN"}
	case "NODE":
		return []string{"NODE", "ADMIN"}
	case "REGISTRAR":
		return []string{"REGISTRAR", "OPERATOR", "ADMIN"}
	case "REGISTRAR_OR_VIEWER":
		return []string{"REGISTRAR", "VIEWER", "OPERATOR", "ADMIN"}
	case "NODE_OR_OPERATOR":
		return []string{"NODE", "OPERATOR", "ADMIN"}
	case "NODE_OR_REGISTRAR":
		return []string{"NODE", "REGISTRAR", "OPERATOR", "ADMIN"}
	case "JOIN_TOKEN":
		return []string{"JOIN_TOKEN"}
	}
	return nil
}
