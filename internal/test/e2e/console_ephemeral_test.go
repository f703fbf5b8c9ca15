package e2e_test

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestConsole_Ephemeral launches an ephemeral instance, and reads its result after it has ended.
func TestConsole_Ephemeral(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := resourcePages{withConsole(newAppSite(t, 1, "--acme-directory", "none")), newBrowser(t)}
	c.b.do(chromedp.Navigate(c.link()))
	c.b.visit("instances")

	c.b.press("Launch an instance")
	c.b.fill("Command", `sh -c "expr 40 + 2; sleep 2; exit 57"`)
	c.b.toggle("Ephemeral: terminate it when its command ends")
	c.b.fill("Maximum lifetime", "10m")
	c.b.inspect("launch-ephemeral")
	c.b.press("Launch")

	c.b.shows(state("Terminated"))
	c.b.shows(".facts", "Exit code", "57", "10m")
	c.b.shows("[role=tabpanel]", "42")
	c.b.inspect("instance-ephemeral")
}
