package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// holdNextRequest holds the next request with a text back until the page's function `release` is called.
func (b *tab) holdNextRequest(text string) {
	b.t.Helper()
	evaluate[bool](b, `{ const send = fetch;
		window.release = undefined;
		window.fetch = async (url, request) => {
			if (request?.body?.includes?.(%q)) await new Promise(go => { window.fetch = send; window.release = go });
			return send(url, request);
		}; true }`, text)
}

func (c editPages) importEmptyImage(name string) {
	c.t.Helper()
	dir := c.t.TempDir()
	must(c.t, os.MkdirAll(filepath.Join(dir, "usr", name), 0o755))
	c.mustCLI("image", "import", name, dir)
}

// A dialog does what it has shown, and what the user has meant.
func TestConsole_DialogsDoWhatTheySay(t *testing.T) {
	c := newEditPages(t)
	c.mutate(`registerService(input: {name: "shop", address: "127.0.0.1", port: 1})`)
	c.deployDomains("web", "")

	c.step("a clean-up removes the listed images", c.b, func(*testing.T) {
		c.importEmptyImage("listed")
		c.open("images")
		c.b.press("Clean up")
		c.b.toggle("Include imported and built images")
		c.b.press("Find unused images")
		c.b.shows("[role=alertdialog]", "Remove 1 unused image?", "listed")
		c.importEmptyImage("later")

		c.b.press("Remove")

		c.b.lacks(".modal")
		c.wantSettings(`listed: image(name: "listed") { name } later: image(name: "later") { name }`,
			settings{"listed": "<nil>", "later.name": "later"})
	})

	c.step("a confirmation shows effects that have changed", c.b, func(*testing.T) {
		c.deployDomains("old", "")
		c.open("apps/old")
		c.b.press("More actions", "Remove old")
		c.b.shows("[role=alertdialog]", "is deleted with its releases")
		c.deployDomains("old", `{host: "new.internal"}`)

		c.b.press("Remove")

		c.b.shows("[role=alertdialog]", "These domains are removed: new.internal", "nothing was done")
		c.wantSettings(`app(id: "old") { desired }`, settings{"app.desired": "RUNNING"})
		c.b.press("Remove")
		c.b.shows("main", "does not exist, or no longer")
	})

	c.step("a request under way cannot be cancelled", c.b, func(*testing.T) {
		c.open("data")
		c.b.press("Create volume")
		c.b.fill("Name", "rows")
		c.b.holdNextRequest("createVolume")
		c.b.press("Create")
		c.b.await(`window.release`)

		c.b.press("Cancel")
		c.b.do(chromedp.KeyEvent(kb.Escape))

		c.b.shows(".modal", "Working…")
		c.b.shows(".modal [aria-disabled=true]", "Cancel")
		evaluate[bool](c.b, `release(), true`)
		c.b.lacks(".modal")
		c.b.do(chromedp.EmulateViewport(1280, 900))
		c.b.shows("thead", "Used by")
		c.b.shoot("data-1280")
	})

	c.step("the secret of a stopped app", c.b, func(*testing.T) {
		c.mutate(`setSecret(input: {name: "token", generate: true})`)
		c.mutate(`deployApp(input: {name: "idle", replicas: 0, command: ["true"],
			runtime: {namedSecrets: [{name: "token"}]}})`)
		c.mustCLI("app", "stop", "idle", "--wait")
		c.open("apps/idle")
		c.b.shows(state("Stopped"))
		c.open("secrets")
		c.b.press("Change token")
		c.b.fill("Value", "new")

		c.save()

		c.b.shows(".toast", "Saved token. These stay stopped, and get it at their next start: idle.")
	})

	for _, form := range []struct{ page, button, field, submit string }{
		{"services/svc-1", "Maintenance", "Ends after", "Start maintenance"},
		{"alerts", "Silence alerts", "Duration", "Silence"},
		{"apps/web?tab=settings&group=rollout", "", "Deadline", "Show the plan"},
	} {
		c.step("the unit of "+form.field, c.b, func(*testing.T) {
			c.open(form.page)
			if form.button != "" {
				c.b.press(form.button)
			}
			c.b.fill(form.field, "30")

			c.b.press(form.submit)

			c.b.shows("[role=alert]", "a unit to “30”, such as 30s, 30m or 30h")
		})
	}

	c.step("only the server judges the URL of a target", c.b, func(*testing.T) {
		c.open("alerts")
		c.b.press("Add target")
		c.b.fill("Name", "team")
		c.b.choose("Service", "Teams")
		c.b.fill("URL", "https://127.0.0.1:1/workflows/a")

		c.b.press("Save")

		c.b.shows(".toast", "Saved team.")
	})

	c.sh(waits, "instance", "launch", "--name", "box", "--type", "NANO", "--wait")
	for _, owner := range []struct{ option, mutation, domain string }{
		{"web", "deployApp", "web.internal"},
		{"Instance box", "updateInstance", "box.internal"},
	} {
		c.step("a lost answer of "+owner.mutation, c.b, func(*testing.T) {
			c.open("hosts")
			c.b.press("Add domain")
			c.b.fill("Domain", owner.domain)
			c.b.choose("App or instance", owner.option)
			c.b.loseNextAnswer(owner.mutation)
			c.b.press("Add")
			c.b.shows(".modal [role=alert]", "does not answer")

			c.b.press("Add")

			c.b.shows(".toast", "Saved "+owner.domain)
		})
	}

	c.step("a key for an unknown project", c.b, func(*testing.T) {
		c.open("access")
		c.b.press("Create a key")
		c.b.choose("Role", "DEPLOYER: deploys one project, and sees no other")

		c.b.fill("Project", "shpo")

		c.b.shows(".modal [role=status]", "The project shpo has no apps")
		c.b.inspect("key-of-unknown-project")
	})
}

// A page says what the user needs to go on.
func TestConsole_PagesHideNothing(t *testing.T) {
	c := newEditPages(t)
	c.b.do(chromedp.EmulateViewport(1280, 900))
	c.mutate(`registerService(input: {name: "shop", address: "127.0.0.1", port: 1,
		checks: [{name: "a", kind: TCP, interval: "1s"}]})`)

	c.step("the search of changes finds a cause", c.b, func(*testing.T) {
		c.open("changes")
		c.b.shows("tbody tr", "problem")
		c.b.fill("Search", "connection refused")
		c.b.await(`location.hash.includes("refused")`)
		c.b.await(`[...document.querySelectorAll("tbody tr")]
			.some(row => /problem.*connection refused/s.test(row.innerText))`)
		c.b.await(`!document.querySelector("tbody").innerText.includes("light1")`)
	})

	c.step("the end of a maintenance is in the reader's zone", c.b, func(*testing.T) {
		c.mutate(`setMaintenance(input: {serviceId: "shop", duration: "1h"})`)
		c.open("services/svc-1")
		c.b.shows("main", "in maintenance until")
		c.b.await(`!/until \d{4}-/.test(document.querySelector("main").innerText)`)
		c.b.shoot("maintenance-end")
	})

	c.step("a key has its id, and no minute of its last use", c.b, func(*testing.T) {
		c.open("access")
		c.b.shows("tbody tr", "admin "+c.read(`whoami { id }`)["whoami.id"], "within the last hour")
		c.b.shoot("keys")
	})

	c.step("Run shows the new run", c.b, func(*testing.T) {
		c.mutate(`createJob(input: {job: {name: "report", image: "minimal", command: ["echo", "done"]}})`)
		c.mustCLI("job", "run", "report")
		c.open("jobs/report?run=1")
		c.b.shows(state("Succeeded"))
		c.b.shows("h2", "Log of run 1")

		c.b.press("Run report")

		c.b.shows("h2", "Log of run 2")
	})

	c.step("leaving the API page", c.b, func(*testing.T) {
		const frame = `frames[0]?.document`
		c.open("api")
		c.b.await(frame + `?.querySelector(".graphiql-query-editor .view-line")`)
		c.b.await(`(` + frame + `.querySelector("[title=Watch]").click(), true)`)
		c.b.await(frame + `.querySelector(".graphiql-execute-button-name").innerText === "Watch"`)
		c.b.await(`(` + frame + `.querySelector(".graphiql-execute-button-primary").click(), true)`)
		c.b.await(frame + `.querySelector(".muster-events")?.innerText.includes("listening")`)

		c.b.visit("nodes")

		c.b.shows(".toast", "The subscription of the API page has ended")
	})

	c.sh(waits, append([]string{"deploy", "db", "--volume", "rows:/data", "--wait"}, small...)...)
	c.step("a restart names its downtime", c.b, func(*testing.T) {
		c.open("apps/db")

		c.b.press("Restart db")

		c.b.shows("[role=alertdialog]", "each stops before its replacement starts", "db answers no requests meanwhile")
	})

	c.step("a draining node has its plan", c.b, func(*testing.T) {
		c.mutate(`drainNode(input: {id: "light1", deadline: "1h"})`)
		c.open("nodes/light1")
		c.b.shows("[aria-label=plan]", "db-1", "Stays")
		c.b.inspect("draining-node")

		c.b.confirm("Move data", "Move the data of light1?", "Move data")

		// The cluster has no other node, so the move fails.
		const drain = `node(id: "light1") { drain { dataFailure deadline } }`
		if !poll(func() bool { return c.read(drain)["node.drain.dataFailure"] != "" }) {
			c.t.Error("the drain never tries to move data")
		}
		if c.read(drain)["node.drain.deadline"] == "<nil>" {
			c.t.Error("the drain has lost its deadline")
		}
	})

	c.step("a key for some nodes sees no targets", c.b, func(t *testing.T) {
		var made struct{ CreateAccessKey struct{ Text string } }
		c.ask(&made, `mutation { createAccessKey(input: {name: "rack", role: VIEWER, scope: {nodes: ["light1"]}}) {
			text } }`, nil)
		keyFile := filepath.Join(t.TempDir(), "key")
		must(t, os.WriteFile(keyFile, []byte(made.CreateAccessKey.Text), 0o600))
		b := newBrowser(t)
		b.do(chromedp.Navigate(c.link("--key-file", keyFile)))
		b.await(`document.querySelector("nav")`)

		b.visit("alerts")

		b.shows("main", "A key for some nodes does not see targets.")
	})
}
