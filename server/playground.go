package server

import (
	"io"
	"net/http"

	"github.com/muster-cloud/muster/server/console"
)

// playground serves GraphiQL below /playground/.
func playground() http.Handler {
	return http.StripPrefix("/playground", console.Handler())
}

// toPlayground redirects /playground to /playground/. The target is relative, so that it keeps the path of a proxy;
// http.Redirect would make it absolute.
func toPlayground() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "playground/")
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(http.StatusMovedPermanently)
		_, _ = io.WriteString(w, `<a href="playground/">Moved Permanently</a>.`+"\n")
	})
}
