package transport

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"

	"github.com/muster-cloud/muster/internal/net/cors"
)

// ownPage refuses requests from web pages of origins that are not allowed. Programs send no origin and are accepted.
// Unlike http.CrossOriginProtection, it also refuses GET: a page that cannot read the response could still cause load
// and measure response times.
func (h *Handler) ownPage(r *http.Request) error {
	judged := *r
	judged.Method = http.MethodPost // CrossOriginProtection accepts safe methods
	return h.crossSite.Check(&judged)
}

// share sets the CORS headers for allowed origins. It returns true if the request was a preflight request and has been
// responded to.
func (h *Handler) share(w http.ResponseWriter, r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if !slices.Contains(h.options.Origins, origin) {
		return false
	}
	return cors.AllowOrigin(w, r, origin)
}

// Chromium sends Sec-Fetch-Site with queries, but not with WebSocket upgrades. Behind a proxy that changes Host, an
// origin token carries the browser's verdict from a query to an upgrade. It does not replace the access key.
const (
	originTokenHeader    = "Muster-Origin-Token"
	originTokenParameter = "origin-token"
)

// originToken returns the token for the origin of a request. It is valid until the server stops.
func (h *Handler) originToken(r *http.Request) string {
	mac := hmac.New(sha256.New, h.originKey)
	mac.Write([]byte(r.Header.Get("Origin")))
	return hex.EncodeToString(mac.Sum(nil))
}

// issueOriginToken adds a token to the response for a page of the server's own origin. Unrelated pages share the origin
// "null", which gets none.
func (h *Handler) issueOriginToken(w http.ResponseWriter, r *http.Request) {
	if origin := r.Header.Get("Origin"); fromOwnOrigin(r) && origin != "" && origin != "null" {
		w.Header().Set(originTokenHeader, h.originToken(r))
	}
}

// hasOriginToken reports whether the URL of a request has the token for its origin.
func (h *Handler) hasOriginToken(r *http.Request) bool {
	return hmac.Equal([]byte(r.URL.Query().Get(originTokenParameter)), []byte(h.originToken(r)))
}

// fromOwnOrigin reports whether the browser has marked a request as same-origin. Pages cannot set that header.
func fromOwnOrigin(r *http.Request) bool { return r.Header.Get("Sec-Fetch-Site") == "same-origin" }
