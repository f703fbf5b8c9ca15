package respond

import (
	"fmt"
	"net/http"
)

// Healthz responds with 200 as long as the process runs.
func Healthz() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		Probe(w, http.StatusOK, "ok")
	})
}

// Readyz responds with 200 if the server accepts mutations, else with 503 and the reason. ready returns nil if it does.
func Readyz(ready func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := ready(); err != nil {
			Probe(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		Probe(w, http.StatusOK, "ready")
	})
}

// Probe responds to a probe with one line of text.
func Probe(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text)
}
