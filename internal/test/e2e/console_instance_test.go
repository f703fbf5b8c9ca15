package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestConsole_Instance gives a persistent instance a domain and a volume, and restores and clones it, by keyboard.
func TestConsole_Instance(t *testing.T) {
	c := resourcePages{withConsole(newAppSite(t, 1, "--acme-directory", "none")), newBrowser(t)}
	c.mustCLI("instance", "launch", "--persistent", "--type", "NANO", "--name", "dev", "--wait")
	c.mustCLI("exec", "dev", "--", "sh", "-c", "echo saved >/note")
	c.mustCLI("backup", "setup", filepath.Join(c.dir, "backups"))
	c.b.do(chromedp.Navigate(c.link()))
	c.b.await(`document.querySelector(".shell")`)
	c.b.visit("hosts")
	c.complete("Add domain", "Add", "Domain", "dev.internal")
	c.b.visit("instances/i-1")
	c.complete("Edit dev.internal", "Save", "Logins", "ann:a-long-password")
	c.b.shows("tr", "dev.internal", "Login")
	c.b.inspect("instance-with-domain")

	c.mustCLI("exec", "dev", "--", "rm", "/note")
	c.b.press("Restore")
	c.b.await(`document.querySelector(".modal option")`)
	c.b.press("Restore")
	c.b.lacks(".modal")
	until(t, "dev is restored", func() bool {
		return strings.Contains(c.mustCLI("volume", "list"), "dev.root.") && strings.Contains(c.mustCLI("instance", "list"), "RUNNING")
	})
	c.complete("Clone", "Clone", "Name", "twin")
	until(t, "the clone runs", func() bool { return strings.Count(c.mustCLI("instance", "list"), "RUNNING") == 2 })
	says(t, c.mustCLI("exec", "twin", "--", "cat", "/note"), "saved")

	c.mustCLI("instance", "stop", "dev", "--wait")
	c.b.visit("instances/i-1")
	c.b.shows("button", "Start")
	c.complete("Volumes", "Save", "Volume to attach", "data", "Path in the instance", "/srv")
	c.b.shows("main", "data at /srv")
}
