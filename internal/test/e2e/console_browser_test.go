package e2e_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/muster-cloud/muster/internal/test/load"
)

// tab is a tab of Chromium. It is used by keyboard alone.
type tab struct {
	t   *testing.T
	ctx context.Context

	mu         sync.Mutex
	complaints []string // exceptions, and what the content security policy has refused
	requests   []string
	newest     runtime.ExecutionContextID          // that of the frame, if the page has one
	onFrame    func(socket string, payload []byte) // of a WebSocket; may be nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newBrowser starts a browser that reaches nothing but this machine.
func newBrowser(t *testing.T, flags ...string) *tab {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath("chromium-headless-shell"), chromedp.UserDataDir(t.TempDir()), chromedp.WindowSize(1400, 900),
		chromedp.Env("TMPDIR=/tmp", "HOME="+t.TempDir()),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
	}
	for _, name := range append(flags,
		"headless", "no-sandbox", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking",
		"disable-component-update", "disable-sync", "disable-background-timer-throttling",
	) {
		options = append(options, chromedp.Flag(name, true))
	}
	ctx, cancel := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...)
	t.Cleanup(cancel)
	return newTab(t, ctx)
}

func newTab(t *testing.T, browser context.Context) *tab {
	ctx, cancel := chromedp.NewContext(browser)
	b := &tab{t: t, ctx: ctx}
	t.Cleanup(func() {
		b.mu.Lock()
		for _, complaint := range b.complaints {
			t.Errorf("the browser says: %s", complaint)
		}
		b.mu.Unlock()
		_ = chromedp.Cancel(ctx)
		cancel()
	})
	must(t, chromedp.Listen(ctx, b.record))
	return b
}

func (b *tab) record(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *cdpnetwork.EventRequestWillBeSent:
		b.requests = append(b.requests, e.Request.URL)
		if url := e.Request.URL; !strings.HasPrefix(url, "http://127.0.0.1:") && !strings.HasPrefix(url, "https://127.0.0.1:") && !strings.HasPrefix(url, "data:") {
			b.complaints = append(b.complaints, "a request for "+url)
		}
		if mutation := mutationWithoutRequestID(e); mutation != "" {
			b.complaints = append(b.complaints, "the console has sent "+mutation+" without a requestId")
		}
	case *cdpnetwork.EventWebSocketFrameReceived:
		if b.onFrame != nil {
			b.onFrame(string(e.RequestID), e.Response.PayloadData)
		}
	case *runtime.EventExecutionContextCreated:
		b.newest = e.Context.ID
	case *log.EventEntryAdded:
		if e.Entry.Source != "network" && e.Entry.Level == "error" { // tests cut the network
			b.complaints = append(b.complaints, e.Entry.Text)
		}
	case *runtime.EventExceptionThrown:
		b.complaints = append(b.complaints, e.ExceptionDetails.Text+" "+e.ExceptionDetails.Exception.Description)
	}
}

// asked returns the number of requests whose address ends with a text.
func (b *tab) asked(suffix string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(b.requests), func(url string) bool { return !strings.HasSuffix(url, suffix) }))
}

// run runs a subtest with this tab.
func (b *tab) run(name string, test func(*testing.T)) {
	outer := b.t
	outer.Run(name, func(t *testing.T) {
		b.t = t
		test(t)
	})
	b.t = outer
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	must(b.t, chromedp.Do(b.ctx, steps...))
}

func evaluate[T any](b *tab, script string, args ...any) T {
	b.t.Helper()
	if len(args) > 0 {
		script = fmt.Sprintf(script, args...)
	}
	result, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script, func(p *runtime.EvaluateParams) { p.AwaitPromise = new(true) }))
	must(b.t, err)
	return result
}

// await waits until an expression is true.
func (b *tab) await(script string, args ...any) {
	b.t.Helper()
	script = "Boolean(" + fmt.Sprintf(script, args...) + ")"
	if !poll(func() bool { ok, _ := chromedp.Run(b.ctx, chromedp.Evaluate[bool](script)); return ok }) {
		b.giveUp("this never holds: " + script)
	}
}

func (b *tab) giveUp(why string) {
	b.t.Helper()
	b.shoot("failed")
	const text = `(` + topDialog + ` ?? document.body).innerText`
	b.t.Fatalf("%s\nthe page says:\n%.3000s", why, strings.Join(strings.Fields(evaluate[string](b, text)), " "))
}

// shows waits until an element has all of the texts.
func (b *tab) shows(selector string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.await(`[...document.querySelectorAll(%q)].some(e => e.innerText.replace(/\s+/g, " ").includes(%q))`, selector, text)
	}
}

func (b *tab) lacks(selector string) {
	b.t.Helper()
	b.await(`!document.querySelector(%q)`, selector)
}

func (b *tab) text(selector string) string {
	b.t.Helper()
	b.await(`document.querySelector(%q)`, selector)
	return evaluate[string](b, `document.querySelector(%q).innerText`, selector)
}

// visit opens a page of the console, and waits until it has loaded its data.
func (b *tab) visit(route string) {
	b.t.Helper()
	evaluate[bool](b, `new Promise(done => { location.hash = %q; setTimeout(() => done(true), 50) })`, "#/"+route)
	b.await(`document.querySelector("h1") && !document.querySelector("main").innerText.includes("Loading…")`)
}

// topDialog is an expression for the dialog that takes input. The question about a risk lies above another dialog.
const topDialog = `[...document.querySelectorAll(".modal")].at(-1)`

// nameOf is a function that returns the name of a control, as a screen reader does.
const nameOf = `(e => (e.getAttribute("aria-label") ?? (e.ariaLabelledByElements?.[0] ?? e.labels?.[0]?.querySelector("span") ?? e.labels?.[0] ?? e).textContent).replace(/\s+/g, " ").trim())`

// controlsNamed returns an expression for the controls with a name. If a dialog is open, they are in it: the button that
// opened the dialog may have the same name, and keeps the focus for a moment.
func controlsNamed(name string) string {
	const controls = `(` + topDialog + ` ?? document).querySelectorAll("a, button, input, select, textarea, [role=slider]")`
	return fmt.Sprintf(`[...%s].filter(e => %s(e) === %q)`, controls, nameOf, name)
}

// focus presses Tab until the control with a name has the focus.
func (b *tab) focus(name string) {
	b.t.Helper()
	b.await(`%s.length`, controlsNamed(name))
	for range 400 {
		if evaluate[bool](b, `%s.includes(document.activeElement)`, controlsNamed(name)) {
			return
		}
		b.do(chromedp.KeyEvent(kb.Tab))
	}
	b.giveUp("Tab never reaches " + name)
}

// press activates some controls in turn.
func (b *tab) press(names ...string) {
	b.t.Helper()
	for _, name := range names {
		b.focus(name)
		b.do(chromedp.KeyEvent(kb.Enter))
	}
}

// confirm presses a button whose dialog must name what it affects, and then the button of the dialog.
func (b *tab) confirm(button, affects, again string) {
	b.t.Helper()
	b.press(button)
	b.shows("[role=alertdialog]", affects)
	b.press(again)
	b.lacks(".modal")
}

// acceptRisk waits for the question about one risk, which must have some texts, and accepts the risk.
func (b *tab) acceptRisk(texts ...string) {
	b.t.Helper()
	b.shows("[role=alertdialog]", "Continue despite this risk?")
	b.shows("[role=alertdialog] .app-warnings", texts...)
	b.toggle("I accept this risk")
	b.press("Continue anyway")
}

// fill replaces the text of a field.
func (b *tab) fill(name, text string) {
	b.t.Helper()
	b.focus(name)
	b.do(chromedp.KeyEvent("a", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent(kb.Backspace+text))
}

// toggle changes a checkbox.
func (b *tab) toggle(name string) {
	b.t.Helper()
	b.focus(name)
	b.do(chromedp.KeyEvent(" "))
}

// choose selects an option of a list with the arrow keys.
func (b *tab) choose(name, option string) {
	b.t.Helper()
	b.focus(name)
	b.do(chromedp.KeyEvent(kb.Home))
	for range 40 {
		if evaluate[string](b, `document.activeElement.selectedOptions[0].text`) == option {
			return
		}
		b.do(chromedp.KeyEvent(kb.ArrowDown))
	}
	b.giveUp("the list " + name + " lacks " + option)
}

// search types a text into the search, and chooses the first result, which must have a name.
func (b *tab) search(text, name string) {
	b.t.Helper()
	b.shows(".live", "Live")
	b.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	b.fill("Search the cluster", text)
	b.shows("[role=option][aria-selected=true]", name)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.lacks(".modal.search")
}

// section chooses a tab of the page with the arrow keys.
func (b *tab) section(name string) {
	b.t.Helper()
	b.shows("[role=tab]", name)
	for range 400 {
		switch evaluate[string](b, `document.activeElement.role === "tab" ? document.activeElement.textContent : ""`) {
		case name:
			b.shows("[role=tab][aria-selected=true]", name)
			return
		case "":
			b.do(chromedp.KeyEvent(kb.Tab))
		default:
			b.do(chromedp.KeyEvent(kb.ArrowRight))
		}
	}
	b.giveUp("the keyboard never reaches the tab " + name)
}

func (b *tab) shoot(name string) {
	b.t.Helper()
	if dir := flag.Lookup("screenshots").Value.String(); dir != "" {
		png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
		must(b.t, err)
		must(b.t, os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644))
	}
}

var axeSource = sync.OnceValues(func() ([]byte, error) {
	return os.ReadFile("../../../server/console/ui/node_modules/axe-core/axe.min.js")
})

// inspect checks what the tab shows with axe, and that it fits, on a wide screen in both themes, a tablet and a phone.
// In the short form, axe checks only the wide screen in the light theme.
func (b *tab) inspect(name string) {
	b.t.Helper()
	axe, err := axeSource()
	must(b.t, err)
	if !evaluate[bool](b, `"axe" in window`) {
		evaluate[bool](b, string(axe)+";true")
	}
	if evaluate[bool](b, `frames.length > 0 && !("axe" in frames[0])`) {
		b.mu.Lock()
		frame := b.newest
		b.mu.Unlock()
		_, err := chromedp.Call(b.ctx, runtime.Evaluate, runtime.EvaluateParams{Expression: string(axe), ContextID: frame})
		must(b.t, err)
	}
	for _, view := range []struct {
		width int64
		theme string
		axe   bool
	}{{375, "light", load.IsFull()}, {820, "light", false}, {1400, "dark", load.IsFull()}, {1400, "light", true}} {
		b.do(chromedp.EmulateViewport(view.width, 900))
		scheme := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: view.theme}} // for the playground
		_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: scheme})
		must(b.t, err)
		const settle = `document.documentElement.dataset.theme = %q; new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`
		evaluate[bool](b, settle, view.theme)
		where := fmt.Sprintf("%s-%d-%s", name, view.width, view.theme)
		b.shoot(where)
		const overflow = `Math.max(...[document.documentElement, ...document.querySelectorAll(".overlay")].map(e => e.scrollWidth - e.clientWidth))`
		if over := evaluate[int](b, overflow); over > 0 {
			b.t.Errorf("%s is %d pixels too wide", where, over)
		}
		if !view.axe {
			continue
		}
		const findings = `axe.run({preload: false}).then(r => r.violations.flatMap(v => v.nodes.slice(0, 3).map(n => v.id + ": " + n.html.slice(0, 150) + ": " + n.failureSummary)))`
		for _, finding := range evaluate[[]string](b, findings) {
			b.t.Errorf("axe on %s: %s", where, finding)
		}
	}
}
