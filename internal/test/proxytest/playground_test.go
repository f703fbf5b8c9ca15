package proxytest_test

import (
	"context"
	"flag"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

var (
	playground  = flag.String("playground", "", "more proxies for TestPlayground, separated by spaces")
	screenshots = flag.String("screenshots", "", "directory for screenshots of the playground")
)

type step = chromedp.Action[chromedp.Void]

// browser starts a Chromium that reaches only this machine.
func browser(t *testing.T) context.Context {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath("chromium-headless-shell"), chromedp.UserDataDir(t.TempDir()), chromedp.WindowSize(1400, 900),
		chromedp.Env("TMPDIR="+t.TempDir(), "HOME="+t.TempDir()), chromedp.WSURLReadTimeout(patience),
		chromedp.Flag("host-resolver-rules", "MAP localhost 127.0.0.1, MAP * ~NOTFOUND"),
	}
	for _, name := range []string{
		"headless", "no-sandbox", "disable-gpu", "disable-quic", "no-first-run", "ignore-certificate-errors",
		"disable-background-networking", "disable-component-update", "disable-sync",
	} {
		options = append(options, chromedp.Flag(name, true))
	}
	// The test's own context ends before the clean-up that closes the browser.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 4*patience)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	must(t, chromedp.Do(ctx, chromedp.Navigate("about:blank")))
	t.Cleanup(func() { must(t, chromedp.Cancel(ctx)) })
	return ctx
}

func until(script string) step {
	return chromedp.Poll[chromedp.Void](script, chromedp.WithPollingTimeout(patience))
}

func shows(element, pattern string) step {
	return until(fmt.Sprintf(`document.querySelector(%q)?.innerText.replace(/\s+/g, " ").match(%q)`, element, pattern))
}

// subscribe signs in with a link, runs a query and starts a subscription.
func subscribe(link string) step {
	const execute = "button.graphiql-execute-button-primary"
	return chromedp.Steps(
		chromedp.Navigate(link), shows(".muster-identity", "ADMIN"),
		chromedp.WaitVisible(".graphiql-query-editor .view-line"),
		chromedp.Click(execute), shows(".graphiql-response", `"id": "n1"`),
		chromedp.Click(`//*[contains(@class, "graphiql-tab")]//button[normalize-space()="Watch"]`),
		until(`(s => s?.tabs[s.activeTabIndex].operationName)(JSON.parse(localStorage["graphiql:tabState"] ?? null))
			=== "Watch"`),
		chromedp.Click(execute),
	)
}

func TestPlayground(t *testing.T) {
	t.Parallel()
	ctx := browser(t)
	const event = `"type": "(SYNCED|CHANGE|PROGRESS)"`
	visit := func(t *testing.T, u *user, want string) {
		// Without the slash, the server redirects.
		link := strings.Replace(strings.TrimSpace(u.muster(0, "playground")), "/playground/", "/playground", 1)
		if err := chromedp.Do(ctx, subscribe(link), shows(".graphiql-response", want)); err != nil {
			t.Error(err)
		}
		if *screenshots != "" {
			png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
			must(t, err)
			write(t, *screenshots, path.Base(t.Name())+".png", string(png))
		}
	}
	for proxy := range strings.FieldsSeq(*playground) {
		t.Run(proxy, func(t *testing.T) { visit(t, newCluster(t).behind(t, proxy, "/muster"), event) })
	}
	t.Run("changed Host", func(t *testing.T) {
		visit(t, newCluster(t).behind(t, "nginx", "/muster", hostLine, ""), event)
	})
	t.Run("swallowed upgrade", func(t *testing.T) {
		visit(t, newCluster(t).behind(t, "nginx", "/muster", upgradeLine, ""), "configure the proxy")
	})
}
