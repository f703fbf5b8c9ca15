package graph

import (
	"maps"
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/model"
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

// describeRoles adds the roles that may use an operation to its description, because introspection does not show @auth.
// It replaces the root types by copies.
func describeRoles(schema *ast.Schema, rules deployerRules) {
	schema.Types = maps.Clone(schema.Types)
	describe := func(shared *ast.Definition) *ast.Definition {
		root := *shared
		root.Fields = slices.Clone(shared.Fields)
		for k, original := range shared.Fields {
			auth := original.Directives.ForName("auth")
			if auth == nil { // __schema and __type
				continue
			}
			requires := model.Access(auth.Arguments.ForName("requires").Value.Raw)
			field := *original
			// Two spaces break the line in Markdown. GraphiQL's lists would cut off a second paragraph.
			field.Description += "  \n" + rolesText(requires, rules[root.Name+"."+field.Name] != nil)
			root.Fields[k] = &field
		}
		schema.Types[root.Name] = &root
		return &root
	}
	schema.Query = describe(schema.Query)
	schema.Mutation = describe(schema.Mutation)
	schema.Subscription = describe(schema.Subscription)
}

func rolesText(requires model.Access, admitsDeployer bool) string {
	if requires == model.ForJoining {
		return "Roles: none; it needs a join token"
	}
	var roles []string
	for _, role := range []model.Role{model.NodeAgent, model.Registrar, model.Viewer, model.Operator, model.Admin} {
		if requires.Admits(role) {
			roles = append(roles, string(role))
		}
	}
	if admitsDeployer {
		roles = append(roles, "DEPLOYER for its project")
	}
	return "Roles: " + strings.Join(roles, ", ")
}
