package e2e_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
)

const appMarkup = `<img src=x onerror=window.hacked=1>`

// TestConsole_App follows one app from the form that creates it through its settings, releases, log and terminal.
func TestConsole_App(t *testing.T) {
	c := withConsole(newAppSite(t, 1))
	c.importShop("one")
	b := newBrowser(t)
	b.do(chromedp.Navigate(c.link()))
	b.shows("h1", "Nothing is wrong")
	for _, step := range []struct {
		name string
		test func(*tab)
	}{
		{"a new app is reachable", c.createShop},
		{"a rebuilt image is deployed", c.deployRebuiltImage},
		{"the terminal is that of exec", c.enterShop},
		{"the log has earlier releases", c.readShopLog},
		{"only edits are deployed", c.editShop},
		{"a viewer only reads", c.viewShop},
	} {
		if c.step(step.name, b, func(*testing.T) { step.test(b) }); t.Failed() {
			return
		}
	}
}

// importShop imports an image that prints and serves a text.
func (c *consoleSite) importShop(text string) {
	busybox, err := os.ReadFile("/bin/busybox")
	must(c.t, err)
	script := `printf '\033[32mbuild ` + text + `\033[0m %s\n' '` + appMarkup + `'; exec busybox httpd -f -p 8080 -h /srv`
	dir, _ := ocitest.Layout(c.t, ocitest.Image{
		Layers: [][]byte{ocitest.Layer(c.t, ocitest.File("bin/busybox", string(busybox)),
			ocitest.Symlink("bin/sh", "busybox"), ocitest.File("srv/index.html", "build "+text))},
		Config: map[string]any{"Cmd": []string{"sh", "-c", script}, "User": "70", "WorkingDir": "/srv"},
	})
	c.mustCLI("image", "import", "shop", dir)
}

// paste replaces the texts of fields, which are given as pairs of name and text.
func (b *tab) paste(pairs ...string) {
	b.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		field := `document.getElementsByName("` + pair[0] + `")[0]`
		b.await("%s", field)
		evaluate[bool](b, `%s.focus(), %[1]s.select(), document.execCommand("insertText", false, %q)`, field, pair[1])
	}
}

// activate is press without the way there by Tab, which is long in the settings.
func (b *tab) activate(names ...string) {
	b.t.Helper()
	const controls = `[...(document.querySelector(".modal") ?? document.querySelector("main")).querySelectorAll("a, button")]`
	for _, name := range names {
		b.await(`%s.some(e => %s(e) === %q && (e.focus(), true))`, controls, nameOf, name)
		b.do(chromedp.KeyEvent(kb.Enter))
	}
}

// showsChanges waits until the dialog lists exactly these settings.
func (b *tab) showsChanges(fields string) {
	b.t.Helper()
	b.await(`[...document.querySelectorAll(".modal [data-field]")].map(e => e.dataset.field).join(" ") === %q`, fields)
}

func (c *consoleSite) createShop(b *tab) {
	b.visit("new-app")
	b.activate("Add a domain", "Options of this row", "Forward a port")
	b.paste("name", "shop/web", "image", "shop", "port", "8080", "ports.0.port", "8081",
		"hosts.0.host", "shop.internal", "hosts.0.logins", "anna:secret",
		"env", "KEY="+strings.Repeat("Zm9vYmFy", 8)+"\nc2VjcmV0dGFpbHNlY3JldA==")
	b.activate("Rollouts")
	b.paste("stableFor", "0s", "drainFor", "0s")
	b.activate("Volumes and files", "Add a file")
	b.paste("mountFiles.0.path", "/etc/shop.conf", "mountFiles.0.content", "größe\n")
	b.activate("Variables and secrets", "Add a secret file")
	b.paste("secrets.0.path", "/run/secrets/key", "secrets.0.content", "hidden")
	b.activate("Basics", "Show the plan")
	b.shows(".settings .error", "line 2: it seems to continue the value above")
	b.inspect("new-app")
	b.paste("env", "export MODE=test\nOLD='x'")
	b.activate("Show the plan")
	b.shows(".modal", "The app is created", "shop.internal", "line 2: the quotes are part of the value")
	b.activate("Deploy")
	b.acceptRisk("is also forwarded, without the logins")
	b.shows(state("Running"))
	b.shows(".app-links a", "shop.internal")
	c.awaitShop("build one")
}

func (c *consoleSite) awaitShop(text string) {
	var answer struct{ Node struct{ Addr string } }
	c.ask(&answer, `{ node(id: "light1") { addr } }`, nil)
	until(c.t, "the published port serves "+text, func() bool {
		out, _ := c.beside("busybox", "wget", "-Y", "off", "-qO-", "http://"+answer.Node.Addr+":8081").Output()
		return string(out) == text
	})
}

func (c *consoleSite) deployRebuiltImage(b *tab) {
	c.importShop("two")
	b.activate("Deploy", "Show the plan")
	b.showsChanges("image command")
	b.activate("Deploy")
	b.shows(".why", "run release 2")
	c.awaitShop("build two")
	b.visit("apps/app-1?tab=releases")
	b.shows(`[data-id="app-1/2"] ins`, "shop (")
	b.activate("Roll back to release 1")
	b.showsChanges("image command")
	b.activate("Cancel")
}

func (c *consoleSite) enterShop(b *tab) {
	const script = `echo $(busybox id -u) $PWD $MODE $(busybox cat /etc/shop.conf /run/secrets/key)`
	const want = "70 /srv test größe hidden"
	says(c.t, c.mustCLI("exec", "shop/web", "--", "sh", "-c", script), want)
	b.visit("apps/app-1?tab=terminal")
	b.paste("command", "sh -c '"+script+"'")
	b.activate("Open a terminal")
	b.await(`frames[0]?.document.querySelector(".xterm-rows")?.innerText.replace(/\s/g, " ").includes(%q)`, want)
	b.visit("apps") // closes the terminal
}

func (c *consoleSite) readShopLog(b *tab) {
	b.visit("apps/app-1?tab=logs")
	b.shows(".log > :has(time)", "#1 web-1 build one "+appMarkup, "#2 web-1 build two")
	b.shows(`.log bdi [data-hue="2"]`, "build one")
	b.await(`(gap => gap >= 0 && gap < 80)(innerHeight - document.querySelector(".log").getBoundingClientRect().bottom)`)
	b.inspect("app-log")
	b.visit("apps/app-1?tab=logs&release=1")
	b.await(`(text => text.includes("build one") && !text.includes("build two"))(document.querySelector(".log").innerText)`)
}

func (c *consoleSite) editShop(b *tab) {
	c.importShop("three") // which no edit asks for
	b.visit("apps/app-1?tab=settings&group=variables")
	b.activate("Remove OLD", "Domains and ports", "Forward a port", "Options of shop.internal")
	b.paste("ports.1.port", "9091", "ports.1.target", "9090", "hosts.0.allowFrom", "192.0.2.0/24")
	b.activate("Size and placement")
	b.paste("memLimitMb", "100")

	c.mustCLI("deploy", "shop/web", "--replicas", "0", "--memory", "200M", "--env", "THEIRS=1", "--publish", "8082")
	b.shows(".settings-conflict", "“Memory in MiB” to 200")
	b.activate("Show the plan")
	b.shows(".settings .error", "choose which change stays")
	b.activate("Keep mine", "Show the plan")
	b.showsChanges("memLimitMb ports env.OLD host")

	c.mustCLI("deploy", "shop/web", "--label", "note="+appMarkup, "--wait")
	b.activate("Deploy")
	b.shows(".modal .error", "have changed meanwhile")
	b.activate("Cancel", "Show the plan")
	b.showsChanges("memLimitMb ports env.OLD host")
	b.activate("Deploy")
	b.lacks(".modal")

	var stored any
	c.ask(&stored, `{ appSettings(id: "shop/web") { given envNames hosts { users allowFrom } } }`, nil)
	text, err := json.Marshal(stored)
	must(c.t, err)
	says(c.t, string(text), `"envNames":["MODE","THEIRS"]`, `"memLimitMb":100`, `"replicas":0`, `"note":`,
		`"port":8082`, `"port":9091`, `"allowFrom":["192.0.2.0/24"],"users":["anna"]`, "/etc/shop.conf")
	if strings.Contains(string(text), `"value"`) || strings.Contains(string(text), `"sha256"`) {
		c.t.Errorf("the settings give access to the content of a file: %s", text)
	}
	b.visit("apps/app-1?tab=releases")
	b.shows("[data-field=labels] ins", appMarkup)
	b.lacks("main img")
}

func (c *consoleSite) viewShop(b *tab) {
	b.press("Sign out")
	b.fill("Access key", c.viewer("reader"))
	b.press("Sign in")
	b.shows(".who-can", "can deploy")
	b.visit("apps/app-1?tab=settings&group=network")
	b.await(`document.getElementsByName("hosts.0.host")[0]?.value === "shop.internal"`)
	b.lacks(".settings form :is(button, :read-write, select:enabled, [type=checkbox]:enabled), main .error")
}
