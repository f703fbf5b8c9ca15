package e2e_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// newEditPages returns a cluster with one node, and a browser that is signed in to it.
func newEditPages(t *testing.T) editPages {
	site := &appSite{newHostServerFor(t, 1, "--default-registry", "none", "--acme-directory", "none")}
	site.startLight()
	site.joined()
	c := editPages{withConsole(site), newBrowser(t)}
	c.b.do(chromedp.Navigate(c.link()))
	c.b.await(`document.querySelector("nav")`)
	return c
}

// deployDomains creates or changes an app without replicas, and accepts that its domains lose restrictions.
func (c editPages) deployDomains(app, hosts string) {
	c.t.Helper()
	c.mutate(fmt.Sprintf(`deployApp(input: {name: %q, replicas: 0, command: ["sleep", "1d"], port: 80, hosts: [%s],
		acknowledge: ["PATH_OPENED"]})`, app, hosts))
}

// If the user and somebody else change one list, the result has both changes. It never opens a site without a question.
func TestConsole_Merges(t *testing.T) {
	c := newEditPages(t)

	c.step("each removes another restriction", c.b, func(*testing.T) {
		c.deployDomains("one", `{host: "one.internal", logins: ["ann:a"], allowFrom: ["192.0.2.1"]}`)
		c.open("hosts")
		c.b.press("Edit one.internal", "Remove ann")
		c.deployDomains("one", `{host: "one.internal", allowFrom: []}`)

		c.b.press("Save")

		c.b.shows("[role=alertdialog]", "Continue despite this risk?", "one.internal")
		c.b.press("Cancel")
		c.wantSettings(`host(id: "one.internal") { users }`, settings{"host.users.0": "ann"})
	})

	c.step("the other removes all logins", c.b, func(*testing.T) {
		c.deployDomains("two", `{host: "two.internal", logins: ["ann:a", "bob:b"]}`)
		c.open("hosts")
		c.b.press("Edit two.internal", "Remove ann")
		c.deployDomains("two", `{host: "two.internal", logins: []}`)

		c.b.press("Save")
		c.b.shows(".modal [role=alert]", "“Logins” to none")
		c.b.press("Save")

		c.b.await(`document.activeElement.matches("[name='logins.0.password']:invalid")`)
		c.b.hasValue("User", "bob")
		c.b.shoot("login-without-password")
		c.b.fill("Password", "new")
		c.save()
		c.wantSettings(`host(id: "two.internal") { users }`, settings{"host.users.0": "bob"})
	})

	for _, choice := range []struct{ button, app, wantLimit string }{
		{"Keep mine", "mine", "1/1m"},
		{"Use theirs", "theirs", "2/1m"},
	} {
		c.step(choice.button+" applies only to the conflict", c.b, func(*testing.T) {
			first, second := "a."+choice.app+".internal", "b."+choice.app+".internal"
			c.deployDomains(choice.app, fmt.Sprintf(`{host: %q}, {host: %q}`, first, second))
			c.open("apps/" + choice.app + "?tab=settings&group=network")
			c.b.activate("Options of " + first)
			c.b.paste("hosts.0.logins", "ann:a", "hosts.0.rateLimit", "1/1m")
			c.deployDomains(choice.app, fmt.Sprintf(
				`{host: %q, logins: ["bob:b"], rateLimit: "2/1m"}, {host: %q, logins: ["eve:e"]}`, first, second))

			c.b.shows(".settings-conflict", "“Rate limit” of "+first+" to 2/1m")
			c.b.shoot("conflict-of-a-row")
			c.b.activate(choice.button, "Show the plan")
			c.b.press("Deploy")

			c.b.lacks(".modal")
			c.wantSettings(fmt.Sprintf(`app(id: %q) { hosts { users rateLimit } }`, choice.app), settings{
				"app.hosts.0.users.0":   "ann",
				"app.hosts.0.users.1":   "bob",
				"app.hosts.0.rateLimit": choice.wantLimit,
				"app.hosts.1.users.0":   "eve",
				"app.hosts.1.rateLimit": "",
			})
		})
	}

	c.step("a login without a password in the settings", c.b, func(*testing.T) {
		c.deployDomains("bare", `{host: "bare.internal"}`)
		c.open("apps/bare?tab=settings&group=network")
		c.b.activate("Options of bare.internal")
		c.b.paste("hosts.0.logins", "ann")

		c.b.activate("Show the plan")

		c.b.shows(".settings .error", "the login ann needs a password")
	})

	c.step("a double click on a bin", c.b, func(t *testing.T) {
		c.deployDomains("bin", `{host: "bin.internal", logins: ["ann:a", "bob:b", "eve:e"]}`)
		c.open("hosts")
		c.b.press("Edit bin.internal")
		c.b.focus("Remove bob")
		at := evaluate[[]float64](c.b, `(r => [r.x + 5, r.y + 5])(document.activeElement.getBoundingClientRect())`)

		c.b.do(chromedp.MouseClickXY(at[0], at[1]), chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))

		c.save()
		c.wantSettings(`host(id: "bin.internal") { users }`, settings{"host.users.0": "ann", "host.users.1": "eve"})
	})

	c.step("each adds a label", c.b, func(*testing.T) {
		c.mutate(`registerService(input: {name: "shop", address: "127.0.0.1", port: 1})`)
		c.open("services/" + c.idOf("shop"))
		c.b.press("Edit shop")
		c.b.addLabel(0, "team", "shop")
		c.mutate(`updateService(input: {id: "shop", setLabels: {tier: "gold"}})`)

		c.save()

		c.wantSettings(`service(id: "shop") { labels }`,
			settings{"service.labels.team": "shop", "service.labels.tier": "gold"})
	})

	c.step("each starts a maintenance", c.b, func(*testing.T) {
		c.mutate(`registerService(input: {name: "till", address: "127.0.0.1", port: 2})`)
		c.open("services/" + c.idOf("till"))
		c.b.press("Maintenance")
		c.b.hasValue("Ends after", "1h")
		c.mutate(`setMaintenance(input: {serviceId: "till"})`)

		c.b.press("Start maintenance")

		c.b.shows(".modal [role=alert]", "Somebody else has started a maintenance")
	})

	c.step("each scales", c.b, func(*testing.T) {
		c.deployDomains("sized", "")
		c.mutate(`stopApp(input: {id: "sized"})`)
		c.open("apps/sized")
		c.b.press("Scale")
		c.b.fill("Replicas", "2")
		c.mutate(`scaleApp(input: {id: "sized", replicas: 1})`)

		c.b.press("Scale")

		c.b.shows(".modal [role=alert]", "“Replicas” to 1")
		c.wantSettings(`app(id: "sized") { replicas }`, settings{"app.replicas": "1"})
	})

	c.step("the other changes and deletes a secret", c.b, func(*testing.T) {
		c.mutate(`setSecret(input: {name: "token", generate: true})`)
		c.open("secrets")
		c.b.press("Change token")
		c.b.fill("Value", "mine")

		c.mutate(`setSecret(input: {name: "token", generate: true})`)
		c.b.press("Save")
		c.b.shows(".modal [role=alert]", "was changed meanwhile")

		c.mutate(`removeSecret(input: {name: "token"})`)
		c.b.press("Save")
		c.b.shows(".modal [role=alert]", "no longer exists")
		c.wantSettings(`secret(id: "token") { version }`, settings{"secret": "<nil>"})
	})
}
