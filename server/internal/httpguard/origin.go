package httpguard

import (
	"net/http"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// OwnPages responds with 403 to changes that web pages of other origins request, because browsers send these without
// asking the user. Origins in the settings are allowed. Programs send no origin. The transport checks requests to the
// API itself.
func OwnPages(origins []string, next http.Handler) http.Handler {
	crossSite := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = crossSite.AddTrustedOrigin(origin) // validated by CheckOrigins
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := crossSite.Check(r); err != nil {
			respond.Error(w, model.Errorf(model.Forbidden,
				"this page's origin may not call the server; allow it with --allowed-origins, or configure a proxy to "+
					"forward the header Host with its port: %w", err))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// CheckOrigins returns an error for invalid origins, on which the transport would panic.
func CheckOrigins(origins []string) error {
	protection := http.NewCrossOriginProtection()
	for _, origin := range origins {
		if err := protection.AddTrustedOrigin(origin); err != nil {
			return model.InvalidField("allowed-origins",
				"%q is not an origin; write scheme and host such as https://ops.example", Printable(origin))
		}
	}
	return nil
}
