package graph_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/graph"
)

// The directives of the schema use only the locations that the GraphQL specification of October 2021 defines, so that
// tools which know no later ones can read the schema.
func TestIntrospection_UsesOnlyTheLocationsOf2021(t *testing.T) {
	locationsOf2021 := strings.Fields(`QUERY MUTATION SUBSCRIPTION FIELD FRAGMENT_DEFINITION FRAGMENT_SPREAD
		INLINE_FRAGMENT VARIABLE_DEFINITION SCHEMA SCALAR OBJECT FIELD_DEFINITION ARGUMENT_DEFINITION INTERFACE UNION
		ENUM ENUM_VALUE INPUT_OBJECT INPUT_FIELD_DEFINITION`)

	for name, directive := range graph.NewSchema(nil).Schema().Directives {
		for _, location := range directive.Locations {
			if !slices.Contains(locationsOf2021, string(location)) {
				t.Errorf("@%s has the location %s, which is newer", name, location)
			}
		}
	}
}

// Introspection does not show which directives a field has. So the description of each operation ends with the roles
// that may use it.
func TestIntrospection_NamesTheRolesOfOperations(t *testing.T) {
	api := newAPI(t)
	for _, test := range []struct {
		root      string
		example   string // one operation of that root
		wantRoles string // of the example
	}{
		{root: "queryType", example: "nodes", wantRoles: "VIEWER, OPERATOR, ADMIN, DEPLOYER for its project"},
		{
			root: "mutationType", example: "registerService",
			wantRoles: "NODE, REGISTRAR, OPERATOR, ADMIN, DEPLOYER for its project",
		},
		{root: "subscriptionType", example: "agentRequests", wantRoles: "NODE, ADMIN"},
	} {
		t.Run(test.root, func(t *testing.T) {
			data := api.mustExecute(t, `{ __schema { root: `+test.root+` { fields { name description } } } }`)

			names := jsonValuesAt(t, data, "__schema.root.fields.name")
			descriptions := jsonValuesAt(t, data, "__schema.root.fields.description")
			for index, name := range names {
				wantEqual(t, "the lists of roles for "+name, 1, strings.Count(descriptions[index], "Roles:"))
			}
			_, roles, _ := strings.Cut(descriptions[slices.Index(names, test.example)], "Roles: ")
			wantEqual(t, "the roles of "+test.example, test.wantRoles, roles)
		})
	}
}
