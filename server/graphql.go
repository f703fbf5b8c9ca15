package server

import (
	"net/http"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/graph/transport"
)

// graphql creates the GraphQL handler. It also refuses requests from web pages of other origins.
func (s *Server) graphql() *transport.Handler {
	return transport.New(graph.NewSchema(s.registry), s.hub, transport.Options{
		Logger:          s.log,
		Authenticate:    s.auth.authenticate,
		Admitted:        s.registry.Admitted,
		Origins:         s.options.AllowedOrigins,
		AroundResponses: []graphql.ResponseMiddleware{graph.Loaders(s.registry)},
		Shortcuts:       graph.Shortcuts(s.registry),
		Limits:          s.options.Limits,
		OperationTime:   s.options.OperationTime,
		Ping:            s.options.ping(),
		Silence:         2 * s.options.PingInterval,
	})
}

// checkOrigins returns an error for invalid origins, on which the transport would panic.
func checkOrigins(origins []string) error {
	protection := http.NewCrossOriginProtection()
	for _, origin := range origins {
		if err := protection.AddTrustedOrigin(origin); err != nil {
			return muster.InvalidField("allowed-origins",
				"%q is not an origin; write scheme and host such as https://ops.example", printable(origin))
		}
	}
	return nil
}
