package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func state(word string) (selector, text string) { return ".title .state", word }

// TestConsole_Actions does everything that the pages offer by keyboard, and inspects each page and dialog.
func TestConsole_Actions(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := withConsole(newAppSite(t, 2, "--volume-backup-to", t.TempDir()))
	b := newBrowser(t)
	b.do(chromedp.Navigate(c.link()))
	b.shows("h1", "Nothing is wrong")
	if b.asked("/main.js")+b.asked("/terminal.js") > 0 {
		t.Error("the first page loads GraphiQL or the terminal")
	}
	for _, step := range []struct {
		name string
		test func(*tab)
	}{
		{"apps", c.useApps},
		{"instances", c.useInstances},
		{"data", c.useData},
		{"nodes", c.useNodes},
		{"access", c.useAccess},
		{"changes", c.useChanges},
		{"API", c.useAPI},
	} {
		c.step(step.name, b, func(*testing.T) { step.test(b) })
	}
}

func (c *consoleSite) useApps(b *tab) {
	b.press("Apps", "Deploy an app")
	b.fill("Name", "shop/web")
	b.fill("Image", "minimal")
	b.fill("Replicas", "2")
	b.fill("Command", `sh -c "echo release $V is up; `+waits)
	b.fill("Paste variables", "V=one")
	b.press("Show the plan")
	b.shows(".settings .error", `has a " without an end`)
	b.fill("Command", `sh -c "echo release $V is up; `+waits+`"`)
	b.press("Size and placement")
	b.fill("Memory in MiB", "64")
	b.press("Show the plan")
	b.shows(".modal", "The app is created", "light1", "light2")
	b.inspect("deploy")
	b.press("Deploy")
	b.shows(".why", "2 of 2 replicas ready", "are healthy")
	c.sh("echo release $V is up\n"+waits, "deploy", "shop/web", "--stable-for", "5s", "--drain-for", "0s", "--wait")
	b.inspect("app")

	b.section("Settings")
	b.press("Show the plan")
	b.shows(".modal", "Nothing changes") // also in a command of two lines
	b.activate("Cancel", "Size and placement")
	b.fill("Memory in MiB", "")
	b.press("Show the plan")
	b.shows(".modal", "Memory in MiB 64 512")
	b.activate("Cancel", "Discard", "Variables and secrets")
	b.fill("Value", "two")
	b.press("Show the plan")
	b.shows(".modal", "What changes", "Variable V new value")
	b.press("Deploy")
	b.activate("Pause") // on a busy machine, the rollout ends before Tab gets there
	b.shows(state("Paused"))
	b.press("Resume the rollout")
	b.shows(".why", "run release 3")
	b.section("Logs")
	b.shows(".log", "web-1 release two is up", "web-2 release two is up")
	b.section("Releases")
	b.inspect("app-releases")
	b.confirm("Roll back to release 2", "replaced by those of release 2", "Roll back")
	b.shows(".why", "run release 2")
	b.press("Scale")
	b.fill("Replicas", "1")
	b.press("Scale")
	b.shows(".why", "1 of 1 replicas ready", "are healthy")
	b.confirm("Restart shop/web", "web-1", "Restart")
	b.shows(".why", "run release 4")
	b.shows("figure", "CPU", "MiB")
	b.inspect("app-charts")
	b.press("More actions")
	b.confirm("Stop shop/web", "web-1", "Stop")
	b.shows(state("Stopped"))
	b.press("Start shop/web")
	b.shows(state("Running"))
}

func (c *consoleSite) useInstances(b *tab) {
	b.press("Instances", "Launch an instance")
	b.fill("Name", "tool")
	b.fill("Command", `sh -c "seq 3000; `+waits+`"`)
	b.press("Launch")
	b.shows(state("Running"))
	b.shows(".facts", "Its disk has no backup")
	b.shows(".log", "3000")
	b.fill("Search the output", "299")
	b.shows(".tools", "11 lines")
	b.inspect("instance-logs")
	evaluate[bool](b, `navigator.clipboard.writeText = async text => { window.copied = text }, true`)
	b.press("Copy the output")
	b.await(`window.copied?.startsWith("2299\n2990\n")`)

	b.section("Terminal")
	b.press("Open a terminal")
	const screen = `frames[0]?.document.querySelector(".xterm-rows")?.innerText`
	b.await(screen + `.includes("#")`)
	b.do(chromedp.KeyEvent("seq 100000; echo $((6 * 7)) $(stty size)" + kb.Enter)) // more than the window of flow control
	b.await(`/42.\d\d.\d\d/.test(` + screen + `)`)
	b.inspect("instance-terminal")
	b.visit("instances/" + c.idOf("tool") + "?tab=charts") // the command runs on behind another tab
	b.shows("[role=tab][aria-selected=true]", "Charts")
	b.visit("instances/" + c.idOf("tool") + "?tab=terminal")
	b.shows("[role=tab][aria-selected=true]", "Terminal")
	b.await(`(e => (e.focus(), e.matches(":focus")))(frames[0].document.querySelector("textarea"))`)
	b.do(chromedp.KeyEvent("exit 3" + kb.Enter))
	b.await(screen + `.replace(/\s/g, " ").includes("exited with status 3")`)
	for k := 0; k < 10 && evaluate[bool](b, `document.activeElement.role !== "tab"`); k++ {
		b.do(chromedp.KeyEvent(kb.Tab, chromedp.KeyModifiers(chromedp.ModifierShift)))
	}
	b.section("Changes")

	const controls = `printf '10%%\r100%%\r\n\033(B\033[m\033]8;;x\033\\link\033]8;;\007 \033[3'; sleep 1; echo 1mred; `
	c.sh(controls+waits, "service", "deploy", "helper", "--instance", "tool", "--wait", "--drain-for", "0s", "--check", "kind=exec command=true")
	b.section("Services")
	b.press("helper")
	b.section("Logs")
	b.await(`document.querySelector(".log")?.innerText.trim() === "100%%\nlink red"`)
	b.section("Health")
	b.shows("tr", "Command: true")
	b.inspect("service")
	b.confirm("Stop helper", "stays stopped", "Stop")
	b.press("Start helper")
	b.shows(state("Healthy"))
	b.confirm("Restart helper", "started again", "Restart")
	b.shows(".toast", "Restart helper: accepted")
	b.confirm("Remove helper", "stopped and deleted", "Remove")
	b.shows(state("Removed"))

	b.press(c.idOf("tool"))
	b.confirm("Restart tool", "started again", "Restart")
	c.prints("generation: 2", "instance", "show", "tool")
	b.shows(state("Running"))
	b.confirm("Stop tool", "its disk stays", "Stop")
	b.press("Start tool")
	b.shows(state("Running"))
	b.confirm("Terminate tool", "its disk is deleted", "Terminate")
	b.shows(state("Terminated"))
}

func (c *consoleSite) useData(b *tab) {
	c.mustCLI("volume", "key", "create")
	c.sh("date >/data/began; "+waits, slices.Concat([]string{"deploy", "db", "--wait", "--node", "light1", "--volume", "files:/data", "--user", "root"}, small)...)
	b.press("Data", "Back up files")
	b.shows("td", "1 kept")
	b.press("More actions for files", "Test files")
	b.shows("td", "Restorable as of")
	b.press("Restore files", "Restore")
	b.shows("td", "files-restored")
	b.inspect("data")
	b.press("More actions for files-restored")
	b.confirm("Delete files-restored", "It has no backup", "Delete")
	b.lacks(`tr[data-id^="files-restored/light"]`)

	b.press("Apps", "db")
	b.section("Settings")
	b.fill("Replicas", "2")
	b.press("Show the plan")
	b.shows(".modal", "2 replicas of db write to the same files")
	b.inspect("warnings")
	b.do(chromedp.KeyEvent(kb.Escape))

	c.mustCLI("app", "stop", "db", "--wait")
	command(c.t, "sh", "-ec", `cd "$0"; mv volumes/files former; cp -r former volumes/files`, c.light[0].state)
	b.press("Data")
	b.shows("td", "Replaced")
	b.inspect("replaced")
	b.press("Accept files")
	b.inspect("accept")
	b.press("Accept")
	c.mustCLI("app", "start", "db", "--wait")
}

func (c *consoleSite) useNodes(b *tab) {
	b.press("Nodes", "Add a node")
	b.fill("Address of the server, as the new machine reaches it", addressOf(hostServer)+":9000")
	b.press("Create the line")
	b.shows(".modal", "muster agent --join")
	line := strings.Fields(b.text(".modal code"))
	b.inspect("join")
	b.do(chromedp.KeyEvent(kb.Escape))

	b.press("light2", "Cordon light2")
	b.shows(state("Cordoned"))
	b.press("Uncordon light2")
	b.shows(state("Healthy"))
	b.press("Nodes", "light1", "Drain")
	b.shows(".modal tr", "db-1", "Stays")
	b.inspect("drain")
	b.press("Cancel", "Nodes", "light2", "Drain", "Drain")
	b.shows(state("Drained"))
	b.confirm("Remove light2", "forget the removed node", "Remove")
	b.shows("main", "does not exist, or no longer")

	second := c.light[1]
	second.stop()
	b.press("Nodes")
	b.section("Removed")
	b.inspect("removed-nodes")
	b.confirm("Forget light2", "with a new token", "Forget")
	b.visit("nodes/light2")
	second.join = line[len(line)-1]
	second.start(c.t, "muster")
	b.shows(state("Healthy"))
	b.inspect("node")
}

func (c *consoleSite) useAccess(b *tab) {
	c.mustCLI("token", "create")
	b.press("Access", "Create a key")
	b.fill("Name", "reader")
	b.press("Create")
	b.shows(".modal", "shown only once")
	first := b.text(".modal code")
	b.press("Close", "Rotate reader", "Rotate")
	b.shows(".modal", "shown only once")
	file := filepath.Join(c.t.TempDir(), "key")
	second := b.text(".modal code")
	must(c.t, os.WriteFile(file, []byte(second), 0o600))
	if b.press("Close"); first == second || !strings.Contains(c.mustCLI("whoami", "--key-file", file), "VIEWER") {
		c.t.Error("the rotated key is not a new one of a VIEWER")
	}
	b.inspect("access")
	b.confirm("Revoke reader", "stops working at once", "Revoke")
	b.shows("tr", "Revoked")
	b.section("Tokens")
	token := evaluate[string](b, `new Promise(done => setInterval(() => { const e = document.querySelector("td button"); e && done(e.textContent) }, 20))`)
	b.confirm(token, "further node can join", "Revoke")
	b.lacks("td button")
	b.section("Sessions")
	b.inspect("access-sessions")
}

func (c *consoleSite) useChanges(b *tab) {
	app := c.idOf("shop/web")
	time.Sleep(time.Second) // the slider moves by whole seconds
	before := time.Now().UTC().Format(time.RFC3339)
	time.Sleep(time.Second)
	b.press("Apps", "shop/web", "More actions")
	b.confirm("Remove shop/web", "web-1", "Remove")
	b.shows("main", "does not exist, or no longer")

	b.press("Changes")
	b.shows("tr", "removeApp admin (browser)", "its last replica is gone")
	b.inspect("changes")
	b.fill("Search", "cordonNode")
	b.await(`document.querySelectorAll("tbody tr").length === 2`)
	b.fill("Search", "")
	b.focus("Move the slider to see the cluster as it was.")
	b.do(chromedp.KeyEvent(kb.Home))
	b.shows(".banner.past", "as it was")
	b.press("Apps")
	b.shows("main", "There are no apps")

	for route, text := range map[string]string{
		"?": "2 apps", "apps?": "shop/web", "apps/" + app + "?": "1 of 1 replicas ready", "nodes?": "light2",
		"nodes/light1?tab=charts&": "CPU", "nodes/light1?": "web-1", "instances?": "web-1", "data?": "Restorable",
		"instances?tab=services&": "web-1", "changes?tab=differences&": "shop/web Deleted", "access?": "not part of the past",
	} {
		b.visit(route + "at=" + before)
		b.shows("main", text)
		b.lacks("main .error, main button.primary")
	}
	b.visit("changes?tab=differences&at=" + before)
	b.inspect("changes-past")
	b.press("Back to now")
	b.lacks(".banner.past")
}

// useAPI takes the query of each page to GraphiQL, and runs its command.
func (c *consoleSite) useAPI(b *tab) {
	replica := c.replicas("db")[0]
	for _, route := range []string{
		"", "apps", "apps/" + c.idOf("db"), "nodes", "nodes/light1", "instances", "services", "services?tab=list",
		"instances/" + string(replica.InstanceID), "services/" + string(replica.ID), "data", "changes?show=audit", "access",
		"services?tab=feed", "groups/app%2Fmain%2Fdb",
	} {
		b.visit(route)
		b.press("As a query or command")
		b.shows(".modal", "As a command")
		codes := evaluate[[]string](b, `[...document.querySelectorAll(".modal code")].map(e => e.innerText)`)
		if out, err := c.beside("sh", "-c", codes[0]).CombinedOutput(); err != nil {
			c.t.Errorf("%s: %v: %s", codes[0], err, out)
		}
		c.ask(new(any), codes[1], evaluate[map[string]any](b, "("+append(codes, "{}")[2]+")"))
		b.press("Close")
	}
	b.visit("nodes")
	b.press("As a query or command")
	b.inspect("source")
	b.press("Open in the API page")
	const frame = `frames[0]?.document.querySelector(%q)`
	b.await(frame+`?.innerText.includes("NodeList")`, ".graphiql-query-editor")
	evaluate[bool](b, frame+`.focus(), true`, "button.graphiql-execute-button-primary")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.await(frame+`?.innerText.includes("light1")`, ".graphiql-response")
	b.inspect("api")
}

// TestConsole_Sessions has what happens to a page that stays open, what other keys see, and hostile texts.
func TestConsole_Sessions(t *testing.T) {
	c := withConsole(newAppSite(t, 1))
	c.sh(waits, "instance", "launch", "--name", "victim", "--type", "NANO", "--wait")
	victim := c.idOf("victim")
	b := newBrowser(t)
	b.do(chromedp.Navigate(c.url + "/"))
	b.shows(".muster-panel", "muster console")
	b.inspect("sign-in")
	b.do(chromedp.Navigate(c.link()))
	b.shows("h1", "Nothing is wrong")

	c.step("kill -9 shows in every tab", b, func(t *testing.T) {
		other := newTab(t, b.ctx)
		other.do(chromedp.Navigate(c.url + "/#/instances")) // it gets the session from the first tab
		other.shows("tr", "victim Running")
		polled := other.asked("/graphql")
		i, err := c.api.Instance(t.Context(), model.InstanceID(victim))
		must(t, err)
		began := time.Now()
		must(t, syscall.Kill(*i.PID, syscall.SIGKILL))
		b.shows(card(victim), "has failed")
		other.shows("tr", "victim Failed")
		took := time.Since(began)
		if t.Logf("both tabs show it after %s", took.Round(time.Millisecond)); took > timeLimit(time.Second) {
			t.Error("that is too late")
		}
		if other.asked("/graphql") != polled {
			t.Error("the list has sent a query")
		}
	})
	c.step("a viewer", b, func(t *testing.T) { c.asViewer(victim) })
	c.step("the server restarts", b, func(t *testing.T) {
		b.visit("instances")
		c.killServer()
		b.shows(".banner.lost", "connection to the server is lost", "s old")
		b.inspect("lost")
		c.startServerAgain()
		c.prints("victim", "instance", "start", "victim", "--wait")
		b.shows("tr", "victim Running")
		b.lacks(".banner.lost")
	})
	c.step("a laptop wakes up", b, func(t *testing.T) {
		c.freeze(true)
		c.mustCLI("instance", "stop", "victim", "--wait")
		b.shows(".banner.lost", "s old")
		c.freeze(false)
		b.shows("tr", "victim Stopped")
		b.await(`document.querySelector(".live").dataset.gaps === "0"`)
	})
	c.step("the first page", b, func(*testing.T) { c.useFirstPage(b) })
	c.step("search and menu", b, func(*testing.T) { c.useSearchAndMenu(b) })
	c.step("hostile texts", b, func(*testing.T) { c.hostile(b) })
	c.step("the session ends", b, func(t *testing.T) {
		b.visit("access?tab=sessions")
		last := evaluate[string](b, `document.querySelector("tbody tr").dataset.id`)
		b.press("End session "+last, "End")
		b.shows(".muster-panel [role=alert]", "revoked")
		evaluate[bool](b, `location.href = %q, true`, c.link())
		b.shows("h1", "Access") // where it was
		b.press("Sign out")
		b.shows(".muster-panel", "muster console")
	})
	c.step("staying signed in", b, func(*testing.T) { c.staySignedIn(b) })
}

func (c *consoleSite) asViewer(failed string) {
	b := newBrowser(c.t)
	b.do(chromedp.Navigate(c.url + "/"))
	b.fill("Access key", c.viewer("auditor"))
	b.press("Sign in")
	b.shows(card(failed), "An OPERATOR or ADMIN can start victim, or terminate victim.")
	for _, route := range []string{"", "apps", "nodes", "nodes/light1", "instances", "instances/" + failed, "services?tab=list", "data", "changes", "access"} {
		b.visit(route)
		b.shows(".who-can", " can ")
		const offers = `[...document.querySelectorAll("main button")].filter(e => !e.matches(".more:has(.more-list:empty) > *")).map(e => e.ariaLabel ?? e.textContent).filter(t => !/^(As a query|Copy|Download|Show more)/.test(t))`
		if offered := evaluate[[]string](b, offers); len(offered) > 0 {
			c.t.Errorf("the page %q offers a VIEWER %q", route, offered)
		}
		b.lacks("main .error")
	}
}

func (c *consoleSite) hostile(b *tab) {
	const markup = `<img src=x onerror=window.hacked=1><script>window.hacked=1</script>`
	long := strings.Repeat("W", 60)
	texts := []string{markup, strings.Repeat("M", 250), "שלום עולם مرحبا 123", "👩‍👩‍👧‍👦🔥🔥"}
	args := []string{"instance", "launch", "--name", strings.ToLower(long), "--type", "NANO"}
	for k, text := range texts {
		args = append(args, "--label", fmt.Sprint("l", k, "=", text))
		c.mustCLI("node", "label", "light1", fmt.Sprint("l", k, "=", text))
	}
	c.mustCLI("node", "cordon", "light1", "--reason", strings.Join(texts, " "))
	c.mustCLI("node", "uncordon", "light1")
	c.mustCLI(append(args, "--", "sh", "-c", `printf '%s\n' "$@" "$(printf '\342\200\256')gnp.exe"; exit 1`, "-", texts[1], texts[2], texts[3], markup)...)
	id := c.idOf(strings.ToLower(long))
	for _, route := range []string{"", "instances/" + id, "nodes/light1", "changes?text=onerror"} {
		b.visit(route)
		b.shows("main", markup, texts[2])
		b.inspect("hostile-" + strings.NewReplacer("/", "-", "?", "-").Replace(route))
	}
	b.visit("instances")
	b.inspect("hostile-list")
	b.visit("apps/" + strings.NewReplacer("/", "%2F", " ", "%20").Replace(markup))
	b.shows("h1", markup)
	if evaluate[bool](b, `"hacked" in window || document.querySelector("main img, main script") !== null`) {
		c.t.Error("a text has become markup")
	}
}
