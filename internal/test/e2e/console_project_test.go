package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

const (
	guestsURL    = "https://guests.example/"
	guestsVolume = "guests.bind-names"
)

// projectUser runs a project in the console. The command line only signs in.
type projectUser struct {
	*tab
	console *consoleSite
	https   *httpsSite
}

// TestConsole_Project follows a pasted stack from an empty cluster to its removal, by keyboard.
func TestConsole_Project(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	authority, backups := startPebble(t), t.TempDir()
	site := &appSite{newHostServerFor(t, 2, append(authority.flags, "--default-registry", "none")...)}
	authority.plugInto(t, site.net)
	authority.names.Store("guests.example", addressOf(1))
	site.lights = 1 // the other host is the visitor
	site.startLight()
	site.joined()
	u := projectUser{newBrowser(t), withConsole(site), &httpsSite{appSite: site, roots: []string{authority.root}}}
	u.do(chromedp.Navigate(u.console.link()))

	u.pasteStack()
	u.openByHTTPS()
	u.breakByVariable()
	u.rollBack()
	u.restoreBackup(backups)
	u.lookAsViewer()
	u.storeVariable()
	u.stopAndRemove()
}

func (u projectUser) paste(field, text string) {
	u.fill(field, "")
	_, err := chromedp.Call(u.ctx, input.InsertText, input.InsertTextParams{Text: text})
	must(u.t, err)
}

// showsAsText waits for a text that ends with markup, which must not become an element.
func (u projectUser) showsAsText(selector, text string) {
	u.t.Helper()
	u.shows(selector, text+"<img src=x>")
	u.lacks("img[src=x]")
}

func (u projectUser) pasteStack() {
	file, err := os.ReadFile("testdata/stacks/guests/compose.yaml")
	must(u.t, err)
	u.press("Paste a Compose file")
	u.paste("Compose file", string(file))
	u.press("Show the plan")
	u.showsAsText(".plan-finding.refused", "STORE is required (")
	u.shows(".editor-lines .refused", "STORE:")
	u.lacks(".plan-deploy")
	u.press("Line 9")
	u.await(`(e => e.value.slice(0, e.selectionStart).split("\n").length)(document.activeElement) === 9`)

	u.paste("Variables", "STORE=store:8080")
	u.press("Show the plan")
	u.shows(".plan", "Version 1 of guests", "On light1", "After store", guestsVolume, "starts empty")
	u.inspect("project-plan")
	u.press("Deploy")
	u.shows(`[data-box="app web"]`, "1/1 ready", "light1", "Needs store")
	u.shows(".title", "Running")
}

func (u projectUser) openByHTTPS() {
	u.press("Add domain")
	u.fill("Domain", "guests.example")
	u.focus("App")
	u.shows(".modal select", "web")
	u.do(chromedp.KeyEvent("guests/web"))
	u.press("Add")
	u.lacks(".modal")
	u.shows(".picture-hosts", "HTTPS ready")
	u.shows(".picture-volumes", guestsVolume, "light1", "No backup")
	u.await(`document.querySelectorAll(".picture-wires path").length === 3`)
	u.inspect("project")
	u.https.awaitPage(guestsURL+"cgi-bin/index.cgi?ada", "guests: ada.")
	link := evaluate[string](u.tab, `document.querySelector(".picture-hosts a").href`)
	says(u.t, browse(u.t, link, u.https.roots...), "guests: ada.")
}

func (u projectUser) breakByVariable() {
	u.press("Edit and deploy")
	u.paste("Variables", "STORE=store:8008")
	u.press("Show the plan")
	u.shows(".plan [data-id=web]", "Update", "STORE")
	u.shows(".plan [data-id=store]", "Unchanged")
	u.press("Deploy")
	u.shows(".title", "Version 2", "Running")
	u.https.awaitPage(guestsURL, "out of order")
	u.section("Logs")
	u.showsAsText("[role=log]", "error: cannot reach store:8008 ")
}

func (u projectUser) rollBack() {
	u.section("Versions")
	u.shows(`tr[data-id="2"]`, "Updated web")
	u.press("Roll back to version 1")
	u.shows(".modal [data-id=web]", "STORE")
	u.inspect("project-rollback")
	u.press("Roll back")
	u.shows(`tr[data-id="3"]`, "Rollback to version 1", "Current")
	u.https.awaitPage(guestsURL, "guests: ada.")
}

func (u projectUser) restoreBackup(dir string) {
	u.section("Data")
	u.press("Set up backups")
	u.fill("Directory", dir)
	u.press("Save")
	u.shows(".modal", "No backup is running")
	u.press("I have stored it")
	u.focus("Restore " + guestsVolume)
	u.https.awaitPage(guestsURL+"cgi-bin/index.cgi?bob", "guests: ada bob.")
	u.press("Restore "+guestsVolume, "Replace the present data instead", "Replace")
	u.lacks(".modal")
	u.https.awaitPage(guestsURL, "guests: ada.")
}

func (u projectUser) lookAsViewer() {
	var created struct{ CreateAccessKey struct{ Text string } }
	u.console.ask(&created, `mutation { createAccessKey(input: {name: "viewer", role: VIEWER}) { text } }`, nil)
	key := filepath.Join(u.t.TempDir(), "key")
	must(u.t, os.WriteFile(key, []byte(created.CreateAccessKey.Text), 0o600))
	b := newBrowser(u.t)
	b.do(chromedp.Navigate(u.console.link("--key-file", key)))
	b.press("Projects")
	b.shows(".project-card", "guests.example", "Version 3")
	b.inspect("projects")
	b.press("guests")
	b.section("Versions")
	b.shows("main", "Updated web", "can deploy and roll back")
	b.lacks("main td button, main .primary")
	b.visit("new-project/guests")
	b.shows("main", "Read only")
}

func (u projectUser) storeVariable() {
	u.section("Variables")
	u.press("Set variables")
	u.paste("Names and values", "STORE=store:8080\nEXTRA=1")
	u.press("Save")
	u.shows("tr[data-id=STORE]", "Pending")
	u.confirm("Remove EXTRA", "Apps keep their values", "Remove")
	u.lacks("tr[data-id=EXTRA]")
	u.inspect("project-variables")
	u.press("Edit and deploy", "Show the plan")
	u.shows(".plan", "Variables from the server: STORE")
	u.inspect("project-variables-plan")
	u.press("Deploy")
	u.shows(".title", "Version 4", "Running")
	u.https.awaitPage(guestsURL, "guests: ada.")
}

func (u projectUser) stopAndRemove() {
	u.press("More actions")
	u.confirm("Stop guests", "guests/store answers no requests", "Stop")
	u.shows(".title", "Stopped")
	u.press("Start guests", "Start")
	u.https.awaitPage(guestsURL, "guests: ada.")
	u.lacks(".modal")
	u.press("More actions")
	u.confirm("Remove guests", guestsVolume, "Remove")
	u.shows(".project-card", "Removed")
}
