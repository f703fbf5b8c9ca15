package e2e_test

import (
	"net/http"
	"strings"
	"sync"
)

// serveOutside runs a real S3 server and a mock for the targets of alerts, and returns the paths that the mock has
// served. Call it early: SeaweedFS can stall a write for 13 s just after its start.
func (l *laptopSite) serveOutside() *sync.Map {
	outside := &fire{journey: &journey{t: l.t}}
	outside.serveBucket()
	outside.serve(":8099", func(w http.ResponseWriter, r *http.Request, _ string) {
		outside.calls.Store(r.URL.Path, true)
		_, _ = w.Write([]byte("{}"))
	})
	l.placeholders = strings.NewReplacer(
		manualEndpoint, outside.bucket,
		"=KEY_ID", "=test-key",
		"=SECRET", "=test-secret",
		"ntfy.example.org/cluster", pebbleAddress+":8099/cluster?disabletls=yes",
		"https://monitor.example.org", "http://"+pebbleAddress+":8099")
	return &outside.calls
}

func (l *laptopSite) setUpBackupsAndAlerts(calls *sync.Map) {
	l.follow("Back up everything", "shop.data", "key: ")
	for _, path := range []string{"/cluster", "/ping/4f1c"} {
		l.follow("Get alerts")
		until(l.t, path+" is called", func() bool {
			_, called := calls.Load(path)
			return called
		})
	}
	l.follow("Check the result", "nothing is wrong")
}
