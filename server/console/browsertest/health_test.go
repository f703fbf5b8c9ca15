package browsertest_test

import (
	"context"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/server"
)

const (
	healthList   = ".muster-health [role=log]"
	healthStatus = ".muster-health [role=status]"
)

// followHealth runs the tabs beside the list of changes. Then it cuts the connection, and replaces the database.
func followHealth(t *testing.T, ctx context.Context, site *site, relay *rebinder) {
	listed := func(want ...string) {
		t.Helper()
		do(t, ctx, shows(healthList, want[0]), shows(healthStatus, "Live"))
		got := value[[]string](t, ctx, `[...document.querySelectorAll(".muster-health li b")].map(b => b.innerText)`)
		if !slices.Equal(got, want) {
			t.Errorf("the list has %q, want %q", got, want)
		}
	}
	do(t, ctx, openTab("Launch"), chromedp.Click(execute), shows(healthList, "PROVISIONING"))
	do(t, ctx, openTab("Register"), chromedp.Click(execute), shows(".graphiql-response", `"id": "svc-1"`))
	screenshot(t, ctx, "4-health")

	relay.point("")
	do(t, ctx, shows(healthStatus, "Reconnecting"))
	site.register("", "missed")
	relay.point(site.addr)
	listed("missed", "play-api", "play-box", "rack1-c", "rack1-b")

	other := serve(t, server.Options{Keyless: true})
	relay.point(other.addr)
	do(t, ctx, shows(healthList, "started again"), shows(healthStatus, "Live"))
	other.register("", "rack2-a")
	listed("rack2-a")
}
