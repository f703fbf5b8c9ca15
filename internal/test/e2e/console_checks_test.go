package e2e_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/inbox"
)

// TestConsole_Checks fills in the form of an external service in the orders that people do, and sets up its alerts.
func TestConsole_Checks(t *testing.T) {
	s := servicePages{newBareServer(t), newBrowser(t)}
	serveAt(t, "127.0.0.1:8081", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/dead" {
			http.Error(w, "no database", http.StatusBadGateway)
			return
		}
		_, _ = w.Write([]byte(`{"db": {"status": "UP"}}`))
	})
	s.signIn("console")
	s.refuseBadURLs()
	s.registerDeadPage()
	s.editURL()
	s.addNtfyTarget()
	s.dismissLostLease()
}

// pasteFromClipboard replaces the text of a field with the event that the clipboard causes.
func (b *tab) pasteFromClipboard(name, text string) {
	b.t.Helper()
	b.focus(name)
	evaluate[bool](b, `
		Object.getOwnPropertyDescriptor(HTMLInputElement.prototype, "value").set.call(document.activeElement, %q);
		document.activeElement.dispatchEvent(new InputEvent("input", {bubbles: true, inputType: "insertFromPaste"}))`, text)
}

func (b *tab) hasValue(name, value string) {
	b.t.Helper()
	b.await(`%s.some(e => e.value === %q)`, controlsNamed(name), value)
}

func (s servicePages) refuseBadURLs() {
	b := s.b
	b.press("Register a service")
	b.fill("Name", "shop")
	for url, refusal := range map[string]string{
		"http://ann:secret@127.0.0.1/": "could read the user and password",
		"ftp://127.0.0.1/":             "http, https, tcp or tls",
		"tcp://127.0.0.1":              "needs a port",
	} {
		b.pasteFromClipboard("Address", url)
		b.press("Register")
		b.shows(".modal [role=alert]", refusal)
	}
}

// registerDeadPage touches the check first, and pastes a second URL. The port and the front page work.
func (s servicePages) registerDeadPage() {
	b := s.b
	b.fill("Interval", "1s")
	b.pasteFromClipboard("Address", "https://127.0.0.1:8443/first")
	b.hasValue("Path", "/first")
	b.shows(".modal .chip", "Use TLS")
	b.pasteFromClipboard("Address", "http://127.0.0.1:8081/dead")
	b.fill("Expected text", "UP")
	b.inspect("register-url")
	b.press("Register")
	b.shows(state("Unhealthy"))
	b.shows("[aria-label=checks]", "HTTP /dead at port 8081", "1s", "502")
	if page := b.text("main"); strings.Contains(page, "Discovery feed") {
		s.t.Errorf("a site that is not published has a card of the feed: %s", page)
	}
	b.inspect("site")
}

func (s servicePages) editURL() {
	b := s.b
	for _, step := range []struct{ url, check, state string }{
		{"http://127.0.0.1:8081/health?deep=1", "HTTP /health?deep=1 at port 8081", "Healthy"},
		{"https://127.0.0.1:8081/health", "HTTPS /health at port 8081", "Unhealthy"},
		{"tcp://127.0.0.1:8081", "TCP at port 8081", "Healthy"},
		{"http://127.0.0.1:8081/dead", "HTTP /dead at port 8081", "Unhealthy"},
	} {
		b.press("Edit shop")
		b.fill("Address", step.url)
		b.press("Save")
		b.shows("[aria-label=checks]", step.check)
		b.shows(state(step.state))
		b.await(`document.querySelectorAll("[aria-label=checks] tbody tr").length === 1`)
	}
	s.muster("service", "remove", "shop")
}

func (s servicePages) addNtfyTarget() {
	b, topic := s.b, inbox.HTTPOn(s.t, inbox.Listen(s.t), "{}")
	b.visit("alerts")
	b.press("Add target")
	b.fill("Name", "phone")
	b.fill("URL", topic.URL)
	b.choose("Service", "Gotify")
	b.press("Save")
	b.shows(".modal [role=alert]", "gotify://HOST/TOKEN")
	b.choose("Service", "ntfy")
	b.inspect("ntfy")
	b.press("Save")
	b.shows("tbody", "phone", "ntfy")
	b.press("Test phone")
	b.shows(".toasts", "has reached phone")
	if message := topic.Accepted()[0].Body; json.Valid([]byte(message)) {
		s.t.Errorf("ntfy has got %s, want a text", message)
	}
}

func (s servicePages) dismissLostLease() {
	b := s.b
	s.muster("service", "register", "worker", "--address", "127.0.0.1", "--port", "8082",
		"--check", "name=alive,kind=ttl,interval=1h", "--remove-after", "1s")
	s.muster("service", "check", "worker", "alive", "ok")
	b.visit("services?tab=feed")
	b.shows("tbody", "worker.main.feed.internal")
	s.muster("service", "check", "worker", "alive", "critical")
	b.visit("services")
	b.shows(".groups tr", "its last lease has expired", "Unhealthy")
	b.press("worker")
	b.shows(".problem", "has expired")
	b.inspect("lost-lease")
	b.confirm("End the outage", "the alert ends", "End the outage")
	b.shows(state("Removed"))
	b.lacks(".problem")
}
