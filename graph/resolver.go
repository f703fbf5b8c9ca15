package graph

import (
	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/server/registry"
)

// Resolver is the root of all resolvers.
type Resolver struct{ registry *registry.Registry }

// NewSchema returns the executable schema over a registry. Run its operations with the response middleware Loaders,
// which a list's `changes` needs. Serve its subscriptions with graph/transport, which reads their arguments `since`
// and `initial`.
func NewSchema(r *registry.Registry) graphql.ExecutableSchema {
	schema := portable(apischema.Load())
	rules := parseDeployerRules()
	describeRoles(schema, rules)
	return generated.NewLimitedSchema(generated.Config{
		Schema:    schema,
		Resolvers: &Resolver{r},
		Directives: generated.DirectiveRoot{
			Auth:      gate{r, schema, rules}.auth,
			NonEmpty:  refuseEmpty,
			Sensitive: hideSensitive,
		},
	})
}
