package e2e_test

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/model"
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
	s.registerByMouse()
	s.addNtfyTarget()
	s.dismissLostLease()
	s.registerAPI()
	s.registerOtherKinds()
	s.registerJob()
	s.seeFilledChart()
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
	b.shows("[aria-label=checks]", "HTTP /dead at port 8081", "Expects text UP", "1s", "502")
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

// registerByMouse clicks right after typing a URL, whose check must not move the button away.
func (s servicePages) registerByMouse() {
	b := s.b
	b.visit("services")
	b.press("Register a service")
	b.fill("Name", "blog")
	b.fill("Address", "https://127.0.0.1:8081/news")
	b.do(chromedp.Click(`//button[normalize-space()="Register"]`))
	b.shows("[aria-label=checks]", "HTTPS /news at port 8081")
	s.muster("service", "remove", "blog")
}

func (s servicePages) addNtfyTarget() {
	b, topic := s.b, inbox.HTTPOn(s.t, inbox.Listen(s.t), "{}")
	b.visit("alerts")
	b.press("Add target")
	b.fill("Name", "phone")
	b.fill("URL", topic.URL)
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
	b.confirm("End the outage", "The alert ends", "End the outage")
	b.shows(state("Removed"))
	b.lacks(".problem")
}

// serveSecurely runs an API with a certificate that expires in a day. It passes only a certain POST.
func (s servicePages) serveSecurely() (url string) {
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPost && string(body) == " ping " {
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = io.WriteString(w, `{"db": {"status": "UP"}}`)
		}
	}))
	chain, key := testcert.New(s.t, "api.example")
	certificate, err := tls.X509KeyPair([]byte(chain), []byte(key))
	must(s.t, err)
	api.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	api.StartTLS()
	s.t.Cleanup(api.Close)
	return api.URL
}

func (s servicePages) registerAPI() {
	b := s.b
	url := s.serveSecurely() + "/status"
	b.press("Services", "Register a service")
	b.fill("Name", "api")
	b.pasteFromClipboard("Address", url)
	b.fill("Interval", "1s")
	b.press("Options of health")
	b.fill("Several expected statuses", "201-299\r401")
	b.fill("Expected JSON fields", "db.status=UP")
	b.fill("Minimum length in bytes", "10")
	b.choose("Method", "POST")
	b.fill("Body of a POST", " ping ")
	b.fill("Days of warning before the certificate expires", "30")
	b.toggle("Accept any certificate")
	b.inspect("register-api")
	b.press("Register")
	b.shows("[aria-label=checks]", "HTTPS POST /status", "Passing", "Certificate valid until", "Warning", "Took")
	b.shows(".response-times", "Check health", " ms")
	b.await(`document.querySelector("[aria-label='Time span']").value === "10m"`)
	b.await(`document.querySelector(".chart canvas")`)
	s.seeSitePage(url)
	b.inspect("api")
	s.editAnotherKey("api")
	b.press("Services")
	b.shows("[data-title=Response]", " ms")
	b.shows(rowOf("api"), url, "Degraded", "Certificate expires in")
	b.inspect("response-times")
}

// editAnotherKey changes the interval of the only check of a service in its open page. All other keys must stay,
// except that a default timeout follows the interval.
func (s servicePages) editAnotherKey(name model.ServiceID) {
	before, err := s.api.Service(s.t.Context(), name)
	must(s.t, err)
	s.b.press("Edit " + string(name))
	s.b.fill("Interval", "7s")
	s.b.press("Save")
	s.b.shows("[data-title=Interval]", "7s")
	after, err := s.api.Service(s.t.Context(), name)
	must(s.t, err)
	want := before.Checks[0].WithoutDefaultTimeout()
	want.Interval = 7 * time.Second
	want.Timeout = want.WithDefaults().Timeout
	before.Checks[0] = want
	if diff := cmp.Diff(before.Checks, after.Checks); diff != "" {
		s.t.Errorf("Edit has changed other keys of %s (-before +after):\n%s", name, diff)
	}
}

func (s servicePages) registerOtherKinds() {
	b := s.b
	s.muster("service", "register", "db", "--address", "127.0.0.1", "--port", "5432")
	b.press("Register a service")
	b.fill("Name", "names")
	b.pasteFromClipboard("Address", bareDNS)
	b.choose("Kind of check", "DNS lookup")
	b.fill("Name to look up", "db.main.feed.internal")
	b.choose("Record", "SRV")
	b.fill("Expected text", "5432")
	b.inspect("register-dns")
	b.press("Register")
	b.shows("[aria-label=checks]", "DNS SRV of db.main.feed.internal at port 5353", "Passing")
	s.editAnotherKey("names")

	// The test has its own network namespace.
	must(s.t, os.WriteFile("/proc/sys/net/ipv4/ping_group_range", []byte("0 65534"), 0o644))
	b.press("Edit names")
	b.choose("Kind", "Ping")
	b.press("Save")
	b.shows("[aria-label=checks]", "Ping", "Passing")

	s.muster("service", "register", "mail", strings.Replace(s.serveSecurely(), "https", "tls", 1),
		"--check", "kind=tcp,skip-verify=true,host=mail.example,cert-days=3,tries=2")
	b.press("Services", "mail")
	b.shows("[aria-label=checks]", "TLS at port", "Certificate valid until")
	s.editAnotherKey("mail")
}
