package e2e_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// scale is the size of a simulated cluster, and the time for which it changes.
type scale struct {
	nodes, apps, replicas int // replicas of each app
	lasts                 time.Duration
}

const changesPerSecond = 50

// TestConsole_Scale keeps a page open on a changing cluster of simulated machines, and cuts its connection once. The
// page must receive each change of the log once and in order. In a proof it also measures interactions and memory.
func TestConsole_Scale(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	size := scale{20, 4, 10, 10 * time.Second}
	if isWhole() {
		size = scale{500, 100, 50, 10 * time.Minute}
	}
	c := withConsole(&appSite{newHostServerFor(t, 1, "--heartbeat-interval", "10s", "--instance-network", "10.128.0.0/9")})
	c.populate(size)
	b := newBrowser(t)
	var received []int64
	var sockets []string
	b.onFrame = func(socket string, payload []byte) {
		var frame struct {
			Payload struct {
				Data struct {
					Overview struct{ Changes []struct{ Revision int64 } }
				}
			}
		}
		_ = json.Unmarshal(payload, &frame) // other frames have none of these fields
		for _, change := range frame.Payload.Data.Overview.Changes {
			// A socket that the page has given up can still carry changes. The next socket repeats them.
			if !slices.Contains(sockets, socket) {
				sockets = append(sockets, socket)
				received = slices.DeleteFunc(received, func(revision int64) bool { return revision >= change.Revision })
			}
			if socket == sockets[len(sockets)-1] {
				received = append(received, change.Revision)
			}
		}
	}
	link, began := c.link(), time.Now()
	b.do(chromedp.Navigate(link))
	counts := fmt.Sprintf("%d instances on %d nodes", size.apps*size.replicas, size.nodes)
	b.await(`document.querySelector(".title")?.innerText.replaceAll(",", "").includes(%q)`, counts)
	t.Logf("the first page is shown after %s", time.Since(began).Round(time.Millisecond))
	start, err := c.api.ServerInfo(t.Context())
	must(t, err)

	stop := c.churn(size)
	c.browse(b, size)
	stop()
	c.settled(size)
	logged := c.logged(start.Cursor)
	b.await(`document.querySelector(".live").dataset.revision === "%d"`, logged[len(logged)-1])
	counted, _ := strconv.Atoi(evaluate[string](b, `document.querySelector(".live").dataset.received`))
	b.mu.Lock()
	defer b.mu.Unlock()
	t.Logf("the log has %d changes, the socket carried %d, and the page counts %d", len(logged), len(received), counted)
	if !slices.Equal(logged, received) || counted != len(logged) {
		t.Error("the page has not received exactly the changes of the log")
	}
}

// populate starts the machines and deploys the apps.
func (c *consoleSite) populate(size scale) {
	sim := c.beside("muster", "sim", "--nodes", strconv.Itoa(size.nodes), "--instances", "0", "--room", "16", "--ramp", "2s")
	sim.Env, sim.Stderr = append(sim.Env, "TMPDIR="+c.t.TempDir()), c.log
	must(c.t, sim.Start())
	c.t.Cleanup(func() {
		_ = sim.Process.Kill()
		_ = sim.Wait()
	})
	c.prints(fmt.Sprintf("on %d machines", size.nodes), "why")
	for k := range size.apps {
		c.mustCLI(slices.Concat([]string{"deploy", fmt.Sprint("app", k), "--replicas", strconv.Itoa(size.replicas), "--wait"},
			small, []string{"--stable-for", "0s", "--", "serve"})...)
	}
	c.settled(size)
}

// settled waits until all apps have their replicas, and nothing else is left.
func (c *consoleSite) settled(size scale) {
	until(c.t, "the apps have settled", func() bool {
		time.Sleep(500 * time.Millisecond)
		var answer struct{ Apps, Instances struct{ TotalCount int } }
		c.ask(&answer, `{ apps(filter: {status: [RUNNING]}) { totalCount }
			instances(filter: {status: [RUNNING, PROVISIONING, TERMINATING]}) { totalCount } }`, nil)
		return answer.Apps.TotalCount == size.apps && answer.Instances.TotalCount == size.apps*size.replicas
	})
}

// churn replaces replicas, as many as are needed for changesPerSecond.
func (c *consoleSite) churn(size scale) (stop func()) {
	first, err := c.api.ServerInfo(c.t.Context())
	must(c.t, err)
	began, done := time.Now(), make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for k := 0; ; {
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
			}
			now, err := c.api.ServerInfo(c.t.Context())
			if err == nil && float64(now.Revision-first.Revision) < changesPerSecond*time.Since(began).Seconds() {
				// Each app loses its last replica and gets it back in turn.
				app, replicas := model.AppID(fmt.Sprint("app", k%size.apps)), size.replicas-1+k/size.apps%2
				_, err = c.api.ScaleApp(c.t.Context(), model.ScaleAppInput{ID: app, Replicas: replicas})
				k++
			}
			if err != nil {
				c.t.Error(err)
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
		last, err := c.api.ServerInfo(c.t.Context())
		must(c.t, err)
		rate := float64(last.Revision-first.Revision) / time.Since(began).Seconds()
		if c.t.Logf("%.1f changes a second", rate); isWhole() && rate < changesPerSecond*0.98 {
			c.t.Error("that is too few")
		}
		for k := range size.apps {
			_, err := c.api.ScaleApp(c.t.Context(), model.ScaleAppInput{ID: model.AppID(fmt.Sprint("app", k)), Replicas: size.replicas})
			must(c.t, err)
		}
	}
}

// timeInteractions records the time from each key or click to the frame after the page has reacted to it.
const timeInteractions = `window.took = [];
	const painted = (began) => requestAnimationFrame(() => setTimeout(() => took.push(performance.now() - began)));
	addEventListener("keydown", (e) => painted(e.timeStamp), true);
	addEventListener("click", (e) => {
		const began = e.timeStamp, link = e.target.closest("a");
		if (link && link.hash !== location.hash) addEventListener("hashchange", () => painted(began), {once: true});
		else painted(began);
	}, true);
	true`

// browse uses the pages with mouse and keyboard while the cluster changes.
func (c *consoleSite) browse(b *tab, size scale) {
	evaluate[bool](b, timeInteractions)
	costs := newInteractionCosts(b)
	click := func(selector string) {
		b.await(`document.querySelector(%q)`, selector)
		at := evaluate[[]float64](b, `(e => { e.scrollIntoView({block: "nearest"}); const r = e.getClientRects()[0]; return [r.x + 5, r.y + r.height / 2] })(document.querySelector(%q))`, selector)
		costs.measure(selector, chromedp.MouseClickXY(at[0], at[1]))
		time.Sleep(400 * time.Millisecond)
	}
	began, cut, heaps := time.Now(), false, map[time.Duration]float64{}
	for time.Since(began) < size.lasts {
		click(`nav a[href="#/instances"]`)
		if isWhole() {
			click(".pager button:last-child")
		}
		click("input[type=search]")
		for _, key := range []string{"a", "p", "p", "1", kb.Backspace} {
			costs.measure("a key", chromedp.KeyEvent(key))
			time.Sleep(150 * time.Millisecond)
		}
		for _, selector := range []string{
			`nav a[href="#/services"]`, `nav a[href="#/nodes"]`, "tbody a", `nav a[href="#/apps"]`, "tbody a",
			`nav a[href="#/changes"]`, `nav a[href="#/"]`,
		} {
			click(selector)
		}
		if !cut {
			cut = true
			c.freeze(true)
			b.shows(".banner.lost", "s old")
			c.freeze(false)
			b.lacks(".banner.lost")
		}
		for _, mark := range []time.Duration{2 * time.Minute, size.lasts} {
			if heaps[mark] == 0 && time.Since(began) >= mark {
				heaps[mark] = liveBytes(b)
			}
		}
	}
	took := evaluate[[]float64](b, "took")
	slices.Sort(took)
	p95 := took[len(took)*95/100]
	c.t.Logf("%d interactions: median %.0f ms, 95 %% within %.0f ms, longest %.0f ms", len(took), took[len(took)/2], p95, took[len(took)-1])
	for _, mark := range slices.Sorted(maps.Keys(heaps)) {
		c.t.Logf("live objects of the page after %s: %.1f MB", mark, heaps[mark]/1e6)
	}
	// The browser shares its cores with the server and all agents, so the limit is on the page's own time.
	isSlow := costs.logSummary() >= 100*time.Millisecond
	grows := heaps[size.lasts] > 1.1*heaps[2*time.Minute]
	if !isWhole() {
		return
	}
	if isSlow || grows {
		c.t.Error("the page is too slow, or grows")
	}
}

// logged returns the revisions of the changes after a cursor.
func (c *consoleSite) logged(since string) (revisions []int64) {
	for more := true; more; {
		var page struct {
			Changes struct {
				Edges []struct {
					Cursor string
					Node   struct{ Revision int64 }
				}
				PageInfo struct{ HasNextPage bool }
			}
		}
		c.ask(&page, `query ($since: Cursor) { changes(since: $since, first: 100) {
			edges { cursor node { revision } } pageInfo { hasNextPage } } }`, map[string]any{"since": since})
		for _, e := range page.Changes.Edges {
			since, revisions = e.Cursor, append(revisions, e.Node.Revision)
		}
		more = page.Changes.PageInfo.HasNextPage
	}
	return revisions
}
