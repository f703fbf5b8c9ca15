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
