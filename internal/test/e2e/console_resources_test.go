package e2e_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"golang.org/x/crypto/bcrypt"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// plantedMarkup is shown whole only by a page that treats it as text.
const plantedMarkup = "<img src=x onerror=fail()>"

// resourcePages is a cluster with the app db, and a browser that is signed in to it.
type resourcePages struct {
	*consoleSite
	b *tab
}

// TestConsole_Resources uses the pages for hosts, data, images, secrets, jobs and alerts by keyboard.
func TestConsole_Resources(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := resourcePages{withConsole(newAppSite(t, 1, "--acme-directory", "none")), newBrowser(t)}
	deploy := []string{"deploy", "db", "--wait", "--volume", "files:/data", "--user", "root", "--port", "8080"}
	c.sh("httpd -p 8080 -h /data; "+waits, slices.Concat(deploy, small)...)
	c.in("db", "echo saved >/data/index.html")
	c.b.do(chromedp.Navigate(c.link()))
	c.b.await(`document.querySelector(".shell")`)
	for _, step := range []struct {
		page string
		use  func(*tab)
	}{
		{"hosts", c.addHost},
		{"data", c.backUpAndRestore},
		{"images", c.pullImage},
		{"secrets", c.setSecret},
		{"jobs", c.runJob},
		{"alerts", c.addAlertTarget},
	} {
		used := false
		c.step(step.page, c.b, func(*testing.T) {
			c.b.visit(step.page)
			c.inspectInFullForm(step.page + "-at-first")
			step.use(c.b)
			used = true
			c.b.inspect("resources-" + step.page)
		})
		if !used {
			return // later steps need what this one creates
		}
	}
	c.step("charts", c.b, func(*testing.T) {
		c.b.visit("apps/" + c.idOf("db"))
		c.b.shows("figure", "Limit 0.25 cores", "Limit 128 MiB")
		c.b.focus("Time span")
		c.b.do(chromedp.KeyEvent(kb.ArrowDown)) // the deployment may be over 10 minutes ago
		c.b.shows(".usage-mark", "#1")
	})
	c.step("a viewer", c.b, c.lookAsViewer)
	c.step("removal", c.b, func(*testing.T) { c.removeAll(c.b) })
}

func (c resourcePages) inspectInFullForm(name string) {
	if load.IsFull() {
		c.b.inspect(name)
	}
}

// submit pastes values into the fields of the open dialog, given as labels and values in turn, and presses a button.
func (c resourcePages) submit(button string, fields ...string) {
	c.t.Helper()
	for field := range slices.Chunk(fields, 2) {
		c.b.focus(field[0])
		evaluate[bool](c.b, `document.activeElement.select(), document.execCommand("insertText", false, %q)`, field[1])
	}
	c.inspectInFullForm("dialog-" + strings.NewReplacer(" ", "-", "/", "-").Replace(c.b.text(".modal h2")))
	c.b.press(button)
}

// complete opens a dialog, submits it, and waits until it has closed.
func (c resourcePages) complete(opener, button string, fields ...string) {
	c.t.Helper()
	c.b.press(opener)
	c.submit(button, fields...)
	c.b.lacks(".modal")
}

func (c resourcePages) addHost(b *tab) {
	chain, key := testcert.New(c.t, "db.example")
	c.complete("Upload certificate", "Upload", "Certificate", chain, "Private key", key)
	c.complete("Add domain", "Add", "Domain", "db.example")
	b.shows("tr", "db.example Ready", "db.example Valid")
	answers := func(want string) {
		until(c.t, "the host answers with "+want, func() bool {
			answer, _ := visitHTTPS(transportToIngress(c.net, hostServer, 1, chain), "https://db.example/")
			return strings.Contains(answer, want)
		})
	}
	answers("saved")
	b.press("Edit db.example")
	c.complete("Add a login", "Save", "User", "ann", "Password", "a-long-password")
	answers("401")
	c.complete("Edit db.example", "Save", "Allowed networks", "192.0.2.0/24")
	b.shows("td", "Login, 1 network")
	c.complete("Domain of the console", "Save", "Domain", "console.internal")
	b.shows("tr", "console.internal Valid")
	before := c.mustCLI("cert", "list", "-o", "json")
	b.press("Renew the certificate of console.internal")
	until(c.t, "the certificate is renewed", func() bool { return c.mustCLI("cert", "list", "-o", "json") != before })
}

func (c resourcePages) backUpAndRestore(b *tab) {
	b.press("Set up backups")
	c.submit("Save", "Directory", "backups")
	b.shows(".modal [role=alert]", "absolute path")
	dir := filepath.Join(c.dir, "backups")
	c.submit("Save", "Directory", dir)
	if key := b.text(".modal code"); key != strings.TrimSpace(c.mustCLI("volume", "key", "show")) {
		c.t.Errorf("the dialog shows the key %q", key)
	}
	b.shows(".modal", "muster backup recover "+dir, "Volume files", "No backup is running", "on the disk of the data")
	b.press("I have stored it")
	b.shows("td", "1 kept")
	c.in("db", "echo damaged >/data/index.html")
	b.press("Restore files")
	c.complete("Replace the present data instead", "Replace")
	b.shows("td", "files.kept-")
	until(c.t, "db runs again", func() bool {
		app, err := c.api.App(c.t.Context(), "db")
		return err == nil && app.ReadyReplicas == 1
	})
	if data := c.in("db", "cat /data/index.html"); data != "saved" {
		c.t.Errorf("the restored volume has %q", data)
	}
	b.shows("td", "2 kept") // a backup follows each restore, and needs the present place
	b.press("Change destination")
	c.submit("Save", "Directory", dir+"-2")
	b.press("I have stored it")
	until(c.t, "the new place has the volume", func() bool {
		found, _ := filepath.Glob(dir + "-2/files/snapshots/*")
		return len(found) > 0
	})
	b.press("More actions for files")
	c.complete("Schedule files", "Save", "Interval", "12h")
	b.shows("td", "every 12h")
}

// startRegistry starts a registry with a password and the image tool:1 on the server's host, and returns its address.
func (c resourcePages) startRegistry() string {
	const address = "127.0.0.1:5000"
	dir := c.t.TempDir()
	hash, err := bcrypt.GenerateFromPassword([]byte(harbourPassword), bcrypt.MinCost)
	must(c.t, err)
	must(c.t, os.WriteFile(dir+"/users", append([]byte("deploy:"), hash...), 0o600))
	const config = "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: '%s'}\nauth: {htpasswd: {realm: r, path: %s/users}}"
	must(c.t, os.WriteFile(dir+"/config.yml", fmt.Appendf(nil, config, address, dir), 0o600))
	registry := c.beside("docker-registry", "serve", dir+"/config.yml")
	must(c.t, registry.Start())
	c.t.Cleanup(func() { killProcess(registry) })
	layout, _ := ocitest.Layout(c.t, ocitest.Image{
		Config: map[string]any{"Cmd": []string{plantedMarkup}},
		Layers: [][]byte{ocitest.Layer(c.t, ocitest.File("bin/tool", ""))},
	})
	until(c.t, "the registry takes the image", func() bool {
		return c.beside("skopeo", "copy", "--dest-tls-verify=false", "--dest-creds",
			"deploy:"+harbourPassword, "oci:"+layout, "docker://"+address+"/tool:1").Run() == nil
	})
	return address
}

func (c resourcePages) pullImage(b *tab) {
	registry := c.startRegistry()
	c.complete("Add login", "Log in", "Registry", registry, "User", "deploy", "Password or token", harbourPassword)
	c.complete("Pull image", "Pull", "Image", registry+"/tool:1")
	c.complete("Pull again "+registry+"/tool:1", "Pull")
	b.press("Details " + registry + "/tool:1")
	b.shows(".modal", plantedMarkup, "The same image")
	c.submit("Close")
	b.press("Import an image")
	b.focus("Archive")
	const choose = `{ const chosen = new DataTransfer();
		chosen.items.add(new File([Uint8Array.from(atob(%q), c => c.charCodeAt(0))], "tree.tar"));
		document.activeElement.files = chosen.files; true }`
	tree := ocitest.Layer(c.t, ocitest.File("usr/bin/sh", ""), ocitest.File("etc/os-release", "ID=test\n"))
	evaluate[bool](b, choose, base64.StdEncoding.EncodeToString(tree))
	c.submit("Import", "Name", "tree")
	b.shows("td", "tree", registry)
}

func (c resourcePages) setSecret(b *tab) {
	c.complete("Add secret", "Save", "Name", "token", "Value", "first")
	b.press("Add secret")
	c.submit("Save", "Name", "token", "Value", "by mistake")
	b.shows(".modal [role=alert]", "exists already")
	b.press("Cancel")
	c.complete("Change token", "Save", "Value", "grün\n ")
	b.shows("td", "Version 2")
}

func (c resourcePages) runJob(b *tab) {
	c.complete("Create job", "Create", "Name", "idle", "Image", "minimal", "Command", "sh -c \""+waits+"\"")
	b.press("Run idle")
	b.shows(state("Running"))
	b.confirm("Stop idle", "cancelled", "Stop")
	b.shows(state("Cancelled"))

	// The edit must keep the secret, whose value the page of secrets has set.
	c.mustCLI("job", "create", "report", "--image", "minimal", "--secret", "token", "--", "true")
	b.visit("jobs/report")
	c.complete("Edit report", "Save", "Command", `sh -c 'echo "`+plantedMarkup+`"; base64 /run/secrets/token; exit 3'`)
	b.press("Run report")
	b.shows("[role=log]", plantedMarkup, base64.StdEncoding.EncodeToString([]byte("grün\n ")))
	b.shows(state("Failed"))
	b.inspect("resources-job")
	b.visit("jobs")
	b.shows("td", "status 3")
}

func (c resourcePages) addAlertTarget(b *tab) {
	receiver := inbox.HTTPOn(c.t, c.net.listen(c.t, hostServer), "")
	b.press("Add target")
	c.submit("Save", "Name", "hook", "URL", receiver.URL, "Send after", "1s")
	b.shows(".modal", "Signing key")
	b.press("Close", "Test hook")
	b.shows(".toasts", "has reached hook")
	if len(receiver.Accepted()) == 0 {
		c.t.Error("the receiver has no message")
	}
	receiver.Refuse(func(inbox.Item) int { return 403 })
	b.press("Test hook")
	b.shows(".toasts", "403")
	c.complete("Silence job/report", "Silence", "Note", plantedMarkup)
	b.shows("td", "Silenced", plantedMarkup)
}

func (c resourcePages) lookAsViewer(t *testing.T) {
	var answer struct{ CreateAccessKey struct{ Text string } }
	c.ask(&answer, `mutation { createAccessKey(input: {name: "guest", role: VIEWER}) { text } }`, nil)
	file := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(file, []byte(answer.CreateAccessKey.Text), 0o600))
	b := newTab(t, c.b.ctx)
	b.do(chromedp.Navigate(c.link("--key-file", file)))
	b.await(`document.querySelector(".shell")`)
	for page, text := range map[string]string{
		"hosts": "db.example", "data": "files", "images": "tool:1", "secrets": "token", "jobs": "idle",
		"jobs/report": "Run 1", "alerts": "hook",
	} {
		b.visit(page)
		b.shows("td", text)
		b.shows(".who-can", " can ")
		const others = `[...document.querySelectorAll("main button, main .error")]
			.filter(e => e.checkVisibility() && !e.closest(".tools")).map(%s)
			.filter(name => !/^(As a query|Contents|Details|Root certificate)/.test(name))`
		if offers := evaluate[[]string](b, others, nameOf); len(offers) > 0 {
			t.Errorf("the page %s shows a viewer %q", page, offers)
		}
	}
}

func (c resourcePages) removeAll(b *tab) {
	b.visit("alerts")
	b.press("End the silence of job/report")
	b.lacks("table[aria-label=silences]")
	c.mustCLI("app", "stop", "db")
	b.visit("hosts")
	b.confirm("Remove db.example", "no longer reach their app or instance: db.example", "Remove")
	b.shows("main", "Ready 1 of 1")
	for _, step := range []struct{ page, button, affects, left string }{
		{"alerts", "Remove hook", "no more messages", "No targets yet"},
		{"jobs/report", "Delete report", "with its history", "does not exist"},
		{"secrets", "Delete token", "All values", "No secrets yet"},
		{"hosts", "Delete the certificate of db.example", "its key", "Certificates 1"},
	} {
		b.visit(step.page)
		b.confirm(step.button, step.affects, strings.Fields(step.button)[0])
		b.shows("main", step.left)
	}
	b.visit("images")
	b.press("Clean up")
	b.confirm("Find unused images", "tool:1", "Remove")
	b.confirm("Remove tree", "cannot be pulled again", "Remove")
	b.confirm("Log out of 127.0.0.1:5000", "is deleted", "Log out")
	b.lacks(`tr[data-id=tree], tr[data-id*=":5000"]`)
}
