package server

import (
	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/server/internal/listener"
)

// graphql creates the GraphQL handler. It also refuses requests from web pages of other origins.
func (t *leaderTerm) graphql() *transport.Handler {
	return transport.New(graph.NewSchema(t.registry), t.hub, transport.Options{
		Logger:          t.log,
		Version:         t.options.Version,
		Authenticate:    t.auth.Authenticate,
		Authorize:       graph.Authorize(t.registry),
		Admitted:        t.registry.Access.Admitted,
		Ready:           t.registry.Leading,
		Origins:         t.options.AllowedOrigins,
		AroundResponses: []graphql.ResponseMiddleware{graph.Loaders(t.registry)},
		Shortcuts:       graph.Shortcuts(t.registry),
		PositionOf:      graph.PositionOf,
		ConnOf:          listener.ConnOf,
		Limits:          t.options.Limits,
		Descriptors:     t.options.OpenFiles.Subscribers(),
		OperationTime:   t.options.OperationTime,
		Ping:            t.options.ping(),
		Silence:         2 * t.options.PingInterval,
	})
}
