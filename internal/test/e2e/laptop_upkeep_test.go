package e2e_test

import (
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/internal/test/checkout"
)

// serveOutside runs a real S3 server and a mock for the targets of alerts, and returns the paths that the mock has
// served. Call it early: SeaweedFS can stall a write for 13 s just after its start.
func (l *laptopSite) serveOutside() *sync.Map {
	outside := &disasterSite{journey: &journey{t: l.t}}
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
	l.follow("Back up the cluster", "shop.data", "key: ")
	for _, path := range []string{"/cluster", "/ping/4f1c"} {
		l.follow("Get alerts")
		until(l.t, path+" is called", func() bool {
			_, called := calls.Load(path)
			return called
		})
	}
	l.follow("Check the result", "nothing is wrong")
}

// updateSafely rehearses a migration that fails only on the real rows, and undoes one that passes but deletes a row.
func (l *laptopSite) updateSafely() {
	const hasBothRows = "\ntest $(muster exec shop/web -- grep -c ann /data/customers) = 2"
	l.asUser(`muster exec shop/web -- sh -c 'echo ann >/data/customers; echo ann >>/data/customers'
echo 'for name in $(uniq -d /data/customers); do echo "duplicate customer: $name"; exit 1; done' >>migrate.sh`)
	rehearse := l.nextBlock("Rehearse")
	out := l.asUser("fails " + rehearse + "; serves second" + hasBothRows)
	page, err := os.ReadFile("../../../docs/guides/safe-updates.md")
	check(l.t, err)
	shown := checkout.FencedBlock.FindAllStringSubmatch(string(page), 2)[1][2]
	if missing := checkout.MissingLine(out, shown); missing != "" {
		l.t.Errorf("the rehearsal lacks the line %q:\n%s", missing, out)
	}
	l.asUser("echo 'echo ann >/data/customers' >migrate.sh; echo third >www/index.html")
	l.t.Log(l.asUser(rehearse + "; serves third"))
	l.t.Log(l.asUser("echo y | script -qec '" + l.nextBlock("Undo") + "' /dev/null; await serves second" + hasBothRows))
	l.follow("Look at a backup", "customers")
	l.follow("Follow image tags", "0 4 * * *")
}
