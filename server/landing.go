package server

import (
	"fmt"
	"net/http"
)

const landingText = `muster: the control plane of a small cloud

  /graphql               GraphQL API: queries and mutations by POST, subscriptions by WebSocket
  /playground/           editor for the API in the browser
  /images/               archives of images: PUT /images/NAME
  /discovery/prometheus  targets for Prometheus' http_sd_configs
  /metrics               metrics of this server for Prometheus
  /healthz               liveness probe
  /readyz                readiness probe
`

// landing serves an overview of the routes.
func landing() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = fmt.Fprint(w, landingText)
	})
}
