package e2e_test

import (
	"slices"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// useFirstPage begins with a cluster without apps.
func (c *consoleSite) useFirstPage(b *tab) {
	b.visit("")
	b.shows(".home-steps", "The cluster has 1 node", "Paste a Compose file")
	b.await(`/CPU\s+\d+ %%.*Memory\s+\d+ %%.*Disk\s+\d+ %%/s.test(document.querySelector(".home-load")?.innerText)`)

	c.sh(waits, slices.Concat([]string{"deploy", "shop/front", "--wait"}, small)...)
	c.mustCLI("deploy", "shop/front", "--env", "V=2", "--wait")
	c.mustCLI("app", "rollback", "shop/front", "--wait")
	b.shows(".home-app", "front", "1/1", "Running")
	const rows = `[...document.querySelectorAll(".home-deployment")].map(e =>
		e.querySelector("small").innerText.split(" ·")[0] + ": " + e.querySelector(".state").innerText).join(", ")`
	b.await(rows+" === %q", "Back to release 1: Deployed, Release 2: Replaced, Release 1: Replaced")
	b.lacks("main .error")
}

func (c *consoleSite) useSearchAndMenu(b *tab) {
	b.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	b.fill("Search the cluster", "front")
	b.shows("[role=option][aria-selected=true]", "shop/front")
	b.inspect("search")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.shows("h1", "front")

	const folded = `!document.querySelector("header nav").checkVisibility()`
	b.do(chromedp.EmulateViewport(375, 700))
	b.await(folded)
	b.press("Menu", "Nodes")
	b.shows("h1", "Nodes")
	b.await(folded)
	b.do(chromedp.EmulateViewport(1400, 900))
}

// staySignedIn begins on the sign-in page.
func (c *consoleSite) staySignedIn(b *tab) {
	reopen := func() { // as after closing the browser
		evaluate[bool](b, `sessionStorage.clear(), true`)
		b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(c.url+"/"))
	}
	key := c.viewer("guest")
	b.fill("Access key", key)
	b.press("Sign in")
	b.shows(".account", "guest")
	reopen()

	b.fill("Access key", key)
	b.focus("Stay signed in for 30 days")
	b.do(chromedp.KeyEvent(" "))
	b.press("Sign in")
	b.shows(".account", "guest")
	reopen()
	b.shows(".account", "guest")
	if evaluate[bool](b, `JSON.stringify(localStorage).includes(%q)`, key) {
		c.t.Error("the browser has stored the access key")
	}

	evaluate[bool](b, `location.href = %q, true`, c.link("--stay"))
	b.shows(".account", "admin")
	reopen()
	b.shows(".account", "admin")
	b.press("Sign out")
	b.await(`!JSON.stringify(localStorage).includes("muster_")`)
}
