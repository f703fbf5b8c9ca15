package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestConsole_Instance launches a persistent instance, gives it a port, a domain and a volume, and restores and clones
// it, by keyboard.
func TestConsole_Instance(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := resourcePages{withConsole(newAppSite(t, 1, "--acme-directory", "none")), newBrowser(t)}
	c.b.do(chromedp.Navigate(c.link()))
	c.launchPersistent()
	c.publishPort()
	c.registerUnchecked()
	c.mustCLI("exec", "dev", "--", "sh", "-c", "echo saved >/note")
	c.mustCLI("backup", "setup", filepath.Join(c.dir, "backups"))
	c.b.visit("hosts")
	c.complete("Add domain", "Add", "Domain", "dev.internal")
	c.b.visit("instances/i-1")
	c.b.press("Edit dev.internal")
	c.complete("Add a login", "Save", "User", "ann", "Password", "a-long-password")
	c.b.shows("tr", "dev.internal", "Login")
	c.b.inspect("instance-with-domain")

	c.mustCLI("exec", "dev", "--", "rm", "/note")
	c.b.press("More actions", "Restore")
	c.b.await(`document.querySelector(".modal option")`)
	c.b.shows(".modal", "boots from the backup")
	c.b.press("Restore")
	c.b.lacks(".modal")
	until(t, "dev is restored", func() bool {
		return strings.Contains(c.mustCLI("volume", "list"), "dev.root.") && strings.Contains(c.mustCLI("instance", "list"), "RUNNING")
	})
	c.b.press("More actions")
	c.complete("Clone", "Clone", "Name", "twin")
	until(t, "the clone runs", func() bool { return strings.Count(c.mustCLI("instance", "list"), "RUNNING") == 2 })
	says(t, c.mustCLI("exec", "twin", "--", "cat", "/note"), "saved")

	c.mustCLI("instance", "stop", "dev", "--wait")
	c.b.visit("instances/i-1")
	c.b.shows("button", "Start")
	c.b.press("More actions")
	c.complete("Volumes", "Save", "Volume to attach", "data", "Path in the instance", "/srv")
	c.b.shows("main", "data at /srv")
	c.startWithUnknownMounts()
}

// startWithUnknownMounts marks the stopped instance as a restored server does if its node has no container of it.
func (c resourcePages) startWithUnknownMounts() {
	const warning = "mounts of the server's backup, which may be outdated"
	c.killServer()
	command(c.t, "sql", filepath.Join(c.dir, "server", "muster.db"),
		`UPDATE instances SET root = json_set(root, '$.mountsUnknown', json('true')) WHERE name = 'dev'`)
	c.startServerAgain()
	c.b.shows("main", "Mounts unknown", warning)
	c.b.inspect("unknown-mounts")
	for _, button := range []string{"Rescue dev", "Move", "Restore"} {
		c.b.press("More actions", button)
		c.b.shows(".modal", warning, "data:/srv")
		c.b.press("Cancel")
		c.b.lacks(".modal")
	}
	c.b.confirm("Start dev", warning, "Start dev")
	c.b.shows(state("Running"))
	c.b.await(`!document.querySelector("main").innerText.includes(%q)`, warning)
}

func (c resourcePages) launchPersistent() {
	dir := c.t.TempDir()
	command(c.t, "sh", "-ec", `cd "$0"; install -D /bin/true usr/lib/systemd/systemd; echo ID=debian >usr/lib/os-release
		tar -cf system.tar usr`, dir)
	c.mustCLI("image", "import", "system", filepath.Join(dir, "system.tar"))
	c.b.search("launch", "Launch an instance")
	c.b.fill("Name", "dev")
	c.b.fill("Image", "system")
	c.b.await(`document.querySelector("[name=persistent]").checked`)
	c.b.inspect("launch")
	c.b.fill("Image", "minimal")
	c.b.shows(".modal", "Its disk has no backup")
	c.b.fill("Command", "httpd -f -p 8080")
	c.b.toggle("Persistent")
	c.b.press("Launch")
	c.b.shows(state("Running"))
	c.b.shows(".facts", "dev.root at /")
	c.b.inspect("instance-persistent")
}

func (c resourcePages) publishPort() {
	c.b.press("Forward a port")
	c.b.fill("Name", "site")
	c.b.fill("Port", "8080")
	c.b.fill("Port of the node", "8088")
	c.b.inspect("publish")
	c.b.press("Forward")
	c.b.shows(state("Healthy"))
	c.b.shows("main", "TCP 8088 to 8080")

	c.b.press("Edit site", "Add an entry")
	c.b.fill("Port of the node", "8089")
	c.b.press("Save")
	c.b.shows("[aria-label=entries]", "site.main.feed.internal", ":8089")
	c.maintainNode()
	c.b.press("site")
	c.complete("Maintenance", "Start maintenance")
	c.b.shows(state("Maintenance"))
	c.b.confirm("Remove site", "The program keeps running", "Remove")
	c.b.shows(state("Removed"))
}

func (c resourcePages) maintainNode() {
	c.b.press("light1")
	c.b.shows("h1", "light1")
	c.b.press("Maintenance")
	c.b.shows(".modal", "raise no alerts: site")
	c.b.inspect("node-maintenance")
	c.b.press("Start maintenance")
	c.b.shows(".facts", "In maintenance site")
	c.b.inspect("node-in-maintenance")
	says(c.t, c.mustCLI("service", "show", "site"), "maintenance")
	c.complete("End maintenance", "End maintenance")
	c.b.section("Services")
	c.b.shows("tr", "site Healthy")
}
