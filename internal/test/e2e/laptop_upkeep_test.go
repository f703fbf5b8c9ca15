package e2e_test

import (
	"net/http"
	"strings"
)

// setUpBackupsAndAlerts follows the fourth page, with a real S3 server and a mock for the targets of alerts.
func (l *laptopSite) setUpBackupsAndAlerts() {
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
	l.follow("Back up everything", "shop.data", "key: ")
	for _, path := range []string{"/cluster", "/ping/4f1c"} {
		l.follow("Get alerts")
		until(l.t, path+" is called", func() bool {
			_, called := outside.calls.Load(path)
			return called
		})
	}
	l.follow("Check the result", "nothing is wrong")
}
