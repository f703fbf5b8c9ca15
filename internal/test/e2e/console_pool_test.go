package e2e_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestConsole_Pool finds an instance instead of launching a second one, and terminates instances by their label.
func TestConsole_Pool(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := resourcePages{withConsole(newAppSite(t, 1, "--acme-directory", "none")), newBrowser(t)}
	c.mustCLI("instance", "launch", "--type", "NANO", "--name", "runner", "--label", "pool=ci")
	c.mustCLI("instance", "launch", "--type", "NANO", "--name", "cache", "--label", "pool=ci", "--protected")
	c.b.do(chromedp.Navigate(c.link()))
	c.b.visit("instances")

	c.b.press("Launch an instance")
	c.b.fill("Name", "runner")
	evaluate[bool](c.b, `document.querySelector(".modal details").open = true`)
	c.b.toggle("Only if no instance has this name")
	c.b.press("Launch")
	c.b.shows(".modal", "runner already exists", "128", "256")
	c.b.inspect("launch-found")
	c.b.press("Close")

	c.b.press("Terminate by label")
	c.b.fill("Labels", "pool=typo")
	c.b.press("Review")
	c.b.shows(".modal", "has these labels")
	c.b.fill("Labels", "pool=ci")
	c.b.press("Review")
	c.b.shows(".modal", "Terminate 1 instance?", "runner (i-1) is not ephemeral")
	c.b.inspect("terminate-by-label")
	c.b.press("Terminate")
	c.b.lacks(".modal")
	until(t, "runner is terminated", func() bool { return !strings.Contains(c.mustCLI("instance", "list"), "runner") })
	says(t, c.mustCLI("instance", "list"), "cache")
	c.mustCLI("instance", "update", "cache", "--protected=false") // for the cleanup
}
