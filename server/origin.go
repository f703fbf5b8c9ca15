package server

import (
	"net/http"

	"github.com/muster-cloud/muster/model"
)

// ownPages responds with 403 to changes that web pages of other origins request, because browsers send these without
// asking the user. Origins in the settings are allowed. Programs send no origin. The transport checks requests to the
// API itself.
func ownPages(origins []string, next http.Handler) http.Handler {
	crossSite := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = crossSite.AddTrustedOrigin(origin) // validated by checkOrigins
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := crossSite.Check(r); err != nil {
			writeError(w, model.Errorf(model.Forbidden,
				"this page's origin may not call the server; allow it with --allowed-origins, or configure a proxy to "+
					"forward the header Host with its port: %w", err))
			return
		}
		next.ServeHTTP(w, r)
	})
}
