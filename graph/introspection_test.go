package graph_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/graph"
)

func TestIntrospection_UsesOnlyTheLocationsOf2021(t *testing.T) {
	known := strings.Fields(`QUERY MUTATION SUBSCRIPTION FIELD FRAGMENT_DEFINITION FRAGMENT_SPREAD INLINE_FRAGMENT
		VARIABLE_DEFINITION SCHEMA SCALAR OBJECT FIELD_DEFINITION ARGUMENT_DEFINITION INTERFACE UNION ENUM ENUM_VALUE
		INPUT_OBJECT INPUT_FIELD_DEFINITION`)
	for name, directive := range graph.NewSchema(nil).Schema().Directives {
		for _, location := range directive.Locations {
			if !slices.Contains(known, string(location)) {
				t.Errorf("@%s has the location %s", name, location)
			}
		}
	}
}

func TestIntrospection_NamesTheRolesOfOperations(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for root, want := range map[string]string{
			"queryType":        "**Roles:** VIEWER, OPERATOR, ADMIN, DEPLOYER for its project nodes ",
			"mutationType":     "**Roles:** NODE, REGISTRAR, OPERATOR, ADMIN registerService ",
			"subscriptionType": "**Roles:** NODE, ADMIN agentRequests ",
		} {
			names := s.read("{ __schema { " + root + " { fields { name } } } }")
			text := s.read("{ __schema { " + root + " { fields { description name } } } }")
			if !strings.Contains(text, want) || strings.Count(text, "**Roles:**") != len(strings.Fields(names)) {
				t.Errorf("%s must name the roles of each field once, as in %q:\n%s", root, want, text)
			}
		}
	})
}
