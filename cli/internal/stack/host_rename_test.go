package stack_test

import (
	"strings"
	"testing"
)

func TestUp_KeepsTheProtectionsOfAHost(t *testing.T) {
	c := newCluster(t, 1)
	service := func(name, command string) string {
		return "  " + name + ": {image: minimal, command: " + command +
			", expose: [80], x-muster: {stable_for: 0s, drain_for: 0s}}\n"
	}
	describe := func(services ...string) {
		c.write("compose.yaml", "services:\n"+service("db", "store")+strings.Join(services, ""))
	}
	isServedBy := func(app string) {
		t.Helper()
		c.muster(0, "host list -o yaml", "appName: wiki/"+app, "- ann")
	}
	c.enter("wiki", "")
	c.write("users", "ann:"+secret)
	describe(service("web", "serve"))
	c.muster(0, "up --host web=wiki.localhost,logins=users")

	describe(service("app", "serve"))
	c.muster(0, "up --prune", "serves wiki.localhost", "not warning: the domain")
	isServedBy("app")

	describe(service("site", "serve"))
	c.muster(0, "up")
	c.muster(4, "up --prune --yes", "add --host site=wiki.localhost", "HOST_LEFT_BEHIND")
	c.muster(0, "rm wiki/site --wait")
	describe(service("site", "other"))
	c.muster(4, "up --prune --yes", "add --host site=wiki.localhost", "HOST_LEFT_BEHIND")
	c.muster(0, "up --prune --host site=wiki.localhost")
	isServedBy("site")

	describe()
	c.muster(0, "up --prune", "wiki.localhost goes offline")
	c.until(func() bool { return !strings.Contains(c.muster(0, "ps"), "site") })
	c.muster(0, "up", "no changes")
	describe(service("back", "serve"))
	c.muster(0, "up --host back=wiki.localhost")
	isServedBy("back")

	c.muster(0, "up --remove-host back=wiki.localhost --host db=wiki.localhost")
	isServedBy("db")
	c.muster(0, "rm wiki/db --wait")
	c.muster(0, "deploy wiki/back --host wiki.localhost")
	isServedBy("back")

	c.muster(0, "deploy wiki/back --host www.wiki.localhost --acknowledge PATH_OPENED")
	c.muster(0, "up", "not - host")
	c.muster(0, "host list", "www.wiki.localhost")
}
