package e2e_test

import (
	"fmt"
	"strings"
	"testing"
)

// addLabel adds a row to the labels of a form. row counts from 0.
func (b *tab) addLabel(row int, name, value string) {
	b.t.Helper()
	b.activate("Add a label")
	b.paste(fmt.Sprint("labels.", row, ".name"), name, fmt.Sprint("labels.", row, ".value"), value)
}

// lists waits until the table of the page has exactly the rows with some ids.
func (b *tab) lists(ids ...string) {
	b.t.Helper()
	const listed = `[...document.querySelectorAll("main tbody tr")].map(row => row.dataset.id).join()`
	b.await(listed+` === %q`, strings.Join(ids, ","))
}

func TestConsole_Labels(t *testing.T) {
	c := newEditPages(t)
	c.mutate(`registerService(input: {name: "cart", address: "127.0.0.1", port: 1, labels: {team: "shop", tier: "Gold"}})`)
	c.mutate(`registerService(input: {name: "till", address: "127.0.0.1", port: 2, labels: {team: "shopping"}})`)
	c.mutate(`labelNode(input: {id: "light1", set: {team: "shop"}})`)
	c.sh(waits, "instance", "launch", "--name", "box", "--type", "NANO", "--label", "team=shop", "--wait")
	c.sh(waits, "instance", "launch", "--name", "box", "--type", "NANO", "--wait")

	for _, list := range []struct{ name, page, filter, typed, wantID string }{
		{"nodes", "nodes", "Filter nodes", "team=shop", "light1"},
		{"instances", "instances", "Filter instances", "team = shop", "i-1"},
		{"services", "services?tab=list", "Filter services", "team=shop, tier=Gold cart", "svc-1"},
		{"status", "services", "Filter by name", "team=shop", "svc-1"},
	} {
		c.step("the filter of "+list.name, c.b, func(*testing.T) {
			c.open(list.page)

			c.b.fill(list.filter, list.typed)

			c.b.lists(list.wantID)
			c.b.shows("tbody .chip", "team=shop")
			c.b.inspect("labels-of-" + list.name)
			c.b.fill(list.filter, "team=nobody")
			c.b.shows("main", "Nothing matches")
		})
	}

	c.step("a list follows a new label", c.b, func(*testing.T) {
		c.open("services?tab=list")
		c.b.fill("Filter services", "rack=7")
		c.b.shows("main", "Nothing matches")

		c.mutate(`updateService(input: {id: "till", setLabels: {rack: "7"}})`)

		c.b.lists("svc-2")
		c.b.shows("tbody .chip", "rack=7")
	})

	c.step("instances of one name", c.b, func(*testing.T) {
		c.open("instances")
		c.b.shows("tbody", "box i-1", "box i-2")
	})

	c.step("the search", c.b, func(*testing.T) {
		c.b.search("tier=Gold", "cart")
		c.b.shows("h1", "cart")
	})

	c.step("a whole label as a name", c.b, func(*testing.T) {
		c.open("instances/i-2")
		c.b.press("Settings")
		c.b.addLabel(0, "team", "")
		for _, name := range []string{"team=shop, tier=gold", "team = shop", "team:shop"} {
			c.b.paste("labels.0.name", name)
			c.b.press("Save")
			c.b.shows(".modal [role=alert]", "“"+name+"” is not the name of a label")
		}
		c.b.inspect("label-rows")

		c.b.paste("labels.0.name", " team ", "labels.0.value", " blog ")
		c.save()

		c.wantSettings(`instance(id: "i-2") { labels }`, settings{"instance.labels.team": "blog"})
	})

	c.step("the labels of an app", c.b, func(*testing.T) {
		c.mustCLI("deploy", "web", "--replicas", "0", "--label", "tier=gold", "--", "sleep", "1d")
		c.open("apps/web?tab=settings")
		c.b.addLabel(1, "team", "shop")
		c.b.inspect("labels-of-an-app")

		c.b.activate("Show the plan")
		c.b.press("Deploy")

		c.b.lacks(".modal")
		says(c.t, fmt.Sprint(c.read(`appSettings(id: "web") { given }`)), "labels.team:shop", "labels.tier:gold")
	})
}
