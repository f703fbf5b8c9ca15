package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
)

// servicePages is the console of a server without nodes.
type servicePages struct {
	*bareServer
	b *tab
}

// TestConsole_Services follows an external service from its registration to its removal, by keyboard.
func TestConsole_Services(t *testing.T) {
	s := servicePages{newBareServer(t), newBrowser(t)}
	s.signIn("console")
	s.b.shows("header nav", "Overview Nodes Instances Services")
	s.b.shows("main", "no service is registered", "Watch what you already run")
	s.b.inspect("home-empty")
	s.followOldLinks()
	evaluate[bool](s.b, `window.neverReloaded = true`)

	stopShop := s.serveShop()
	s.register()
	s.edit()
	s.label()
	s.searchFeed()
	s.b.press("Services")
	s.b.shows(".groups tr", "shop", "http://127.0.0.1:8081/health", "Healthy")
	s.b.lacks(".groups .certificate")
	stopShop()
	s.seeOutage()
	s.maintain()
	s.lookAsViewer()
	s.showMarkup()
	s.b.await(`window.neverReloaded`)
	s.inspectPlayground()
	s.signIn("console")
	s.browseManyGroups()
}

func (s servicePages) signIn(page string) {
	_, path, _ := strings.Cut(s.muster(page), bareURL)
	s.b.do(chromedp.Navigate(bareURL + strings.Fields(path)[0]))
}

func (s servicePages) serveShop() (stop func()) {
	return serveAt(s.t, "127.0.0.1:8081", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" {
			http.NotFound(w, r)
		}
	})
}

func (s servicePages) followOldLinks() {
	s.b.visit("machines?tab=servers")
	s.b.shows("h1", "Nodes")
	s.b.shows("[role=tab][aria-selected=true]", "Servers")
	s.b.visit("instances?tab=services")
	s.b.shows("header [aria-current]", "Services")
	s.b.shows("main", "There are no services")
}

const byDefault = "Publish it under its name, if it has an IP address and a port"

func (s servicePages) register() {
	b := s.b
	b.search("register", "Register a service")
	b.fill("Name", "<b>shop</b>")
	b.fill("Address", "http://127.0.0.1:8081/health")
	b.press("Register")
	b.shows(".modal [role=alert]", "<b>shop</b>")
	b.fill("Name", "shop")
	b.toggle(byDefault)
	b.inspect("register")
	b.press("Register")
	b.shows(state("Healthy"))
	b.shows("[aria-label=checks]", "HTTP /health at port 8081", "10s", "200")
	b.shows("[aria-label=entries]", "shop.main.feed.internal", "127.0.0.1:8081")
}

// edit also changes a setting behind the open form, which must stay.
func (s servicePages) edit() {
	b := s.b
	b.press("Edit shop")
	b.fill("Interval", "1s")
	b.toggle(byDefault)
	s.muster("service", "update", "shop", "--remove-after", "2h")
	b.shoot("edit")
	b.press("Save")
	b.shows("[data-title=Interval]", "1s")
	b.shows("main", "Removed after failing for 2h", "HTTP /health")
	b.lacks("[aria-label=entries]")
	b.press("Edit shop")
	b.toggle(byDefault)
	b.press("Save")
	b.shows("[aria-label=entries]", "shop.main.feed.internal")
}

// label sets two labels in the form, by which the command then selects the service.
func (s servicePages) label() {
	b := s.b
	b.press("Edit shop")
	b.addLabel(0, "team", "shop")
	b.addLabel(1, "rack", "7")
	b.shoot("labels-form")
	b.press("Save")
	b.shows("main", "rack=7", "team=shop")
	b.shoot("labels")
	if listed := s.muster("service", "list", "--label", "team=shop"); !strings.Contains(listed, "shop") {
		s.t.Errorf("the selector team=shop lists %q, want the service shop", listed)
	}
}

func (s servicePages) searchFeed() {
	_, err := s.api.Register(s.t.Context(), model.RegisterInput{
		Cluster:     "prod",
		Protocol:    "postgres",
		Service:     "DB",
		Address:     "127.0.0.6",
		Annotations: model.Map{"role": "primary", "note": serviceMarkup},
	})
	must(s.t, err)
	s.b.search("dns", "Discovery feed")
	s.b.shows("tbody", "shop.main.feed.internal", "By hand, unchecked", serviceMarkup)
	s.b.inspect("feed")
	s.b.fill("Filter entries", "role=primary")
	s.b.await(`document.querySelectorAll("tbody tr").length === 1`)
	s.b.shows("tbody", "db.prod.feed.internal")
}

func (s servicePages) seeOutage() {
	b := s.b
	b.shows(".groups tr", "Unhealthy", "http://127.0.0.1:8081/health", "its check health is failing", "1 outage")
	b.press("shop")
	b.shows("[aria-label=checks]", "Failing", "refused")
	b.shows("[aria-label=outages]", "Not yet", "is failing")
	b.shows("main", "It has no entry: it is unhealthy")
	b.inspect("service-down")
	b.focus("Uptime by minute")
	b.shows(".uptime-bar", "down for")
	b.shows(".uptime-axis", "Now")
}

func (s servicePages) maintain() {
	b := s.b
	b.press("Maintenance")
	b.fill("Reason", "new disk")
	b.inspect("maintenance")
	b.press("Start maintenance")
	b.shows(state("Maintenance"))
	s.muster("service", "maintenance", "shop", "--reason", "new disk, late")
	b.shows("main", "new disk, late")
	b.press("Maintenance")
	b.await(`document.querySelector("[name=duration]")?.value === ""`)
	b.press("Save")
	b.lacks("[name=duration]")
	b.shows("main", "new disk", "It has no entry: it is in maintenance")
	b.shows("[aria-label=outages]", "was failing")
	s.serveShop()
	b.shows("[aria-label=checks] .state", "Passing")
	b.press("End the maintenance")
	b.shows(state("Healthy"))
	b.confirm("Remove shop", "The program keeps running", "Remove")
	b.shows(state("Removed"))
	b.press("Services")
	b.shows("main", "No services yet")
	b.toggle("Show removed")
	b.press("shop")
	b.shows("[aria-label=outages]", "its check health was failing")
}

const serviceMarkup = `<img src=x onerror=window.hacked=1>`

// registerReporter registers a service with a TTL check, and reports its first result.
func (s servicePages) registerReporter(name string, port int, status model.CheckStatus, output string) model.ServiceID {
	service, err := s.api.RegisterService(s.t.Context(), model.RegisterServiceInput{
		Name:    name,
		Address: "127.0.0.1",
		Port:    port,
		Checks:  []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}},
	})
	must(s.t, err)
	s.report(service.ID, status, output)
	return service.ID
}

func (s servicePages) report(id model.ServiceID, status model.CheckStatus, output string) {
	_, err := s.api.ReportCheck(s.t.Context(), model.ReportCheckInput{
		ServiceID: id,
		Check:     "alive",
		Status:    status,
		Output:    output,
	})
	must(s.t, err)
}

func (s servicePages) showMarkup() {
	name, output := strings.Repeat("w", 63), serviceMarkup+strings.Repeat("M", 250)
	id := s.registerReporter(name, 1, model.CheckCritical, output)
	s.registerReporter(name, 2, model.CheckOK, "")
	for page, route := range map[string]string{
		"home":    "",
		"service": "services/" + string(id),
		"group":   "groups/service%2Fmain%2F" + name,
	} {
		s.b.visit(route)
		s.b.shows("main", name)
		if page != "group" {
			s.b.shows("main", serviceMarkup)
		}
		s.b.inspect("markup-" + page)
		s.b.lacks("main img")
	}
	s.b.await(`!window.hacked`)
}

// inspectPlayground fills the playground's lists of events and of health changes.
func (s servicePages) inspectPlayground() {
	b := s.b
	s.signIn("playground")
	b.shows(".muster-health [role=status]", "Live")
	b.shows(".graphiql-query-editor", "{")
	b.do(chromedp.Click(`//button[normalize-space()="Watch"]`))
	// GraphiQL reads the operation's name a moment after the tab's text, and would run the previous name until then.
	b.await(`(s => s?.tabs[s.activeTabIndex].operationName)(JSON.parse(localStorage["graphiql:tabState"] ?? null)) === "Watch"`)
	b.do(chromedp.Click(".graphiql-execute-button-primary"))
	b.shows(".muster-events", "listening")
	id := s.registerReporter("queue", 1, model.CheckCritical, "the disk is full")
	b.shows(".muster-health li", "problem · service "+string(id)+" (queue) is ")
	s.report(id, model.CheckOK, "")
	b.shows(".muster-health li", "resolved problem · service "+string(id)+" (queue) was ")
	b.inspect("playground")
}

func (s servicePages) browseManyGroups() {
	b, groups := s.b, 50
	if load.IsFull() {
		groups = 500
	}
	const earlier = 2
	var last model.ServiceID
	for k := earlier; k < groups; k++ {
		last = s.registerReporter(fmt.Sprintf("worker-%03d", k), 8000+k, model.CheckOK, "")
	}
	b.press("Services")
	b.shows(".tools", fmt.Sprint(groups, " groups"), fmt.Sprint("1 of ", groups/25))
	s.report(last, model.CheckCritical, "out of memory")
	b.shows(".groups tbody tr:first-child", fmt.Sprintf("worker-%03d", groups-1), "Unhealthy")
	b.shows(".groups tbody tr:nth-child(2)", "Degraded 1 unhealthy 1 healthy")
	b.inspect("services")
	b.press("Next")
	b.shows(".groups tbody tr:first-child", "worker-024")
	b.fill("Filter by name", "er-01")
	b.await(`document.querySelectorAll("tbody tr").length === 10`)
	b.press("1 unhealthy")
	b.shows("main", "Nothing matches the filter")
}

func (s servicePages) lookAsViewer() {
	s.muster("service", "register", "wiki-of-the-team", "--address", "127.0.0.1", "--port", "8082")
	s.muster("alert", "silence", "wiki-of-the-team", "--for", "1h")
	created := s.muster("key", "create", "reader", "--role", "viewer")
	adminKey := os.Getenv("MUSTER_KEY")
	s.t.Setenv("MUSTER_KEY", regexp.MustCompile(`muster_\S+`).FindString(created))
	s.b = newBrowser(s.t)
	s.signIn("console")
	s.t.Setenv("MUSTER_KEY", adminKey)
	s.b.press("Services")
	s.b.section("List")
	s.b.press("wiki-of-the-team")
	s.b.shows("main", "always counts as healthy")
	s.b.shows(state("Unchecked"))
	if actions := s.b.text("main"); strings.Contains(actions, "Remove") {
		s.t.Errorf("a VIEWER is offered Remove: %s", actions)
	}
	s.b.visit("alerts")
	s.b.shows("main td", "wiki-of-the-team")
	s.muster("service", "remove", "wiki-of-the-team")
}
