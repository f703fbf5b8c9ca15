package browsertest_test

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/server"
)

// tabNames leaves out the number of further operations that the open tab shows, as in "Launch +1".
const tabNames = `[...document.querySelectorAll(".graphiql-tab-button")].map(button => button.innerText.split(" +")[0])`

func TestPlayground_FitsALaptop(t *testing.T) {
	site := serve(t, server.Options{})
	ctx, _ := open(t)
	do(t, ctx, chromedp.EmulateViewport(1366, 768), chromedp.Navigate(site.link(site.adminKey())),
		shows(healthStatus, "Live"), shows(".muster-identity", "ADMIN"), shows(".graphiql-query-editor", "Welcome"))
	names := value[[]string](t, ctx, tabNames)
	if hidden := value[int](t, ctx, `(e => e.scrollWidth - e.clientWidth)(document.querySelector(".graphiql-tabs"))`); hidden > 0 {
		t.Errorf("%d pixels of the tabs are hidden", hidden)
	}
	for _, name := range names {
		do(t, ctx, openTab(name), shows(".graphiql-query-editor", " "+name))
		screenshot(t, ctx, "laptop-"+name)
		if wrapped := countWrappedLines(t, ctx); wrapped > 0 {
			t.Errorf("%d lines of the tab %s wrap", wrapped, name)
		}
	}
}

// countWrappedLines counts the rows of the editor that have no line number.
func countWrappedLines(t *testing.T, ctx context.Context) int {
	const rows = `[...document.querySelectorAll(".graphiql-query-editor .margin-view-overlays > div")]`
	return value[int](t, ctx, rows+`.filter(row => !row.querySelector(".line-numbers")?.innerText).length`)
}
