package proxy_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestRecords_HaveThePagesThatHaveWorked(t *testing.T) {
	tier.Require(t, tier.Full)
	s := newSite(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.Header.Get("Accept"))
		if r.URL.Path == "/missing" {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	s.get(home+"/a%2Fb?c=d", "Accept", "text/html; charset=utf-8")
	s.get(home+"/a%2Fb?c=d", "Accept", "text/html")
	s.get(home+"/api", "Accept", "application/problem+json")
	s.get(home+"/logo", "Accept", "image/png")
	s.get(home+"/missing", "Accept", "text/html")
	summarize(s.open(home+"/form", http.NoBody, "Accept", "text/html"))
	s.transport.CloseIdleConnections()
	s.Shutdown(t.Context())
	expect(t, "the pages", fmt.Sprint(s.TakeRecords()[0].Pages), "[{shop.internal /a%2Fb?c=d} {shop.internal /api}]")
}
