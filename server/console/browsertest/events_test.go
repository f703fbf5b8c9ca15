package browsertest_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestPlayground_ListsEvents(t *testing.T) {
	const events = ".muster-events"
	site := serve(t, server.Options{Keyless: true})
	site.register("", "present-a")
	site.register("", "present-b")
	relay := newRebinder(t, site.addr)
	ctx, _ := open(t)
	do(t, ctx, chromedp.Navigate("http://"+relay.addr+"/playground/"), shows(".graphiql-query-editor", "Welcome"),
		openTab("Watch"), chromedp.Click(execute), shows(events, "3 events · listening"))
	site.register("", "later")
	do(t, ctx, shows(events, "4 events"), shows(events, "present-a"), shows(events, "present-b"),
		shows(events+" li:nth-child(3)", "SYNCED"), shows(events+" li:last-child", "later"),
		chromedp.Click(events+" li:last-child summary"), shows(events+" pre:is([open] *)", `"healthChanges": {`))
	do(t, ctx, shows(events+" li:last-child", `"severity": "OK"`))
	const docs = ".graphiql-doc-explorer"
	do(t, ctx, chromedp.Click(`[aria-label="Show Documentation Explorer"]`), shows(docs, "Start here"))
	do(t, ctx, holds(`[...document.querySelectorAll("`+docs+`-schema-root-row")]
		.filter(link => link.getBoundingClientRect().bottom < 300).length === 3`))
	screenshot(t, ctx, "events")
	do(t, ctx, chromedp.Click(docs+"-schema-root-row:nth-child(2)"), shows(docs, "Roles: NODE, REGISTRAR, OPERATOR, ADMIN"))
	screenshot(t, ctx, "roles")

	do(t, ctx, chromedp.Click(events+" button"), shows(events, "4 events · ended"))
	do(t, ctx, chromedp.Click(execute), shows(events, "4 events · listening"), shows(events+" li:last-child", "SYNCED"))

	// The subscription goes on while a query runs in another tab.
	do(t, ctx, openTab("Find"), holds(`!document.querySelector("`+events+`")`))
	site.register("", "meanwhile")
	do(t, ctx, chromedp.Click(execute), shows(".graphiql-response", `"registrations"`))
	do(t, ctx, openTab("Watch"), shows(events, "5 events · listening"), shows(events+" li:last-child", "meanwhile"))
}

const editorHasFocus = `document.activeElement.closest(".graphiql-query-editor") !== null`

func pressCtrlEnter() step {
	return chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(chromedp.ModifierCtrl))
}

func TestPlayground_RunsByCtrlEnter(t *testing.T) {
	site := serve(t, server.Options{Keyless: true})
	ctx, _ := open(t)
	do(t, ctx, chromedp.Navigate("http://"+site.addr+"/playground/"), shows(".graphiql-query-editor", "Welcome"),
		holds(editorHasFocus), pressCtrlEnter(), shows(".graphiql-response", "clusterHealth"))
	do(t, ctx, openTab("Watch"), holds(editorHasFocus), pressCtrlEnter(), shows(".muster-events", "listening"))
	do(t, ctx, openTab("Report"), holds(editorHasFocus), pressCtrlEnter(), shows(".graphiql-response", "NOT_FOUND"))
	screenshot(t, ctx, "ctrl-enter")
}

func TestPlayground_SurvivesABurst(t *testing.T) {
	const events, burst = ".muster-events", 2000
	site := serve(t, server.Options{Keyless: true})
	api := site.as("")
	var registering errgroup.Group
	registering.SetLimit(32)
	for n := range burst {
		registering.Go(func() error {
			_, err := api.Register(t.Context(), model.RegisterInput{
				Cluster: "prod", Protocol: "http", Service: "web", Address: "127.0.0.1", Port: new(n + 1),
			})
			return err
		})
	}
	if err := registering.Wait(); err != nil {
		t.Fatal(err)
	}
	ctx, _ := open(t)
	const storeQuery = `localStorage["graphiql:query"] = "subscription Burst { registrationChanges { type cursor } }"`
	const countUpdates = `(window.updates = [], new MutationObserver(changes => {
		if (changes.some(change => change.target.matches(".muster-events ol"))) updates.push(performance.now())
	}).observe(document.body, {subtree: true, childList: true}), true)`
	// The list is drawn once in 100 ms, so the limit depends on how long the events take to arrive.
	const isBatched = `updates.length <= 3 + (updates.at(-1) - updates[0]) / 100`
	do(t, ctx, chromedp.Navigate("http://"+site.addr+"/healthz"), holds(storeQuery),
		chromedp.Navigate("http://"+site.addr+"/playground/"), shows(".graphiql-query-editor", "Burst"), holds(countUpdates))
	do(t, ctx, chromedp.Click(execute), shows(events+" header", fmt.Sprintf("The newest 1000 of %d events · listening", burst+1)),
		shows(events+" li:nth-child(1000)", "SYNCED"), holds(isBatched))
	screenshot(t, ctx, "burst")
}

// tabHas waits until the open tab has stored a text of the editor. GraphiQL does that 100 ms after a change, and a click
// on a tab before then discards the change.
func tabHas(text string) step {
	const stored = `(s => s?.tabs[s.activeTabIndex].query)(JSON.parse(localStorage["graphiql:tabState"] ?? null))`
	return holds(fmt.Sprintf("%s?.includes(%q)", stored, text))
}
