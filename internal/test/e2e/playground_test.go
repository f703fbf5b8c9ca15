package e2e_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/ssetest"
)

const tabsDir = "../../../server/console/ui/tabs/"

// playground sends the operations of the playground's tabs by curl.
type playground struct {
	t    *testing.T
	curl []string        // the command, with the address and the key
	sent map[string]bool // by the name of the operation
}

func (j *journey) runPlaygroundTabs() {
	p := playground{t: j.t, curl: []string{
		"nsenter", "--net=/run/netns/" + j.net.host(laptop), "curl", "--cacert", os.Getenv("MUSTER_CA"),
		"-H", "Authorization: Bearer " + os.Getenv("MUSTER_KEY"), os.Getenv("MUSTER_SERVER") + "/graphql",
	}}
	p.runTabs((*playground).deploy)
}

func (c *checkout) playground() *playground {
	return &playground{t: c.t, curl: []string{"curl", "-H", "Authorization: Bearer " + c.key(), checkoutAPI}}
}

// runTabs runs every operation unchanged. curl follows the Watch tab by server-sent events, is ended, and resumes.
func (p *playground) runTabs(deploy func(*playground)) {
	p.run("look", "Look")
	events, stop := p.watch("")
	events.Await("SYNCED")
	p.runTwice("launch", "Launch")
	events.Await(`"name":"play-box"`, `"status":"RUNNING"`)
	p.runTwice("register", "Register")
	p.runTwice("report", "Report")
	p.awaitFeed("play-api", true)
	p.changePort()
	stop()

	p.runTwice("report", "ReportCritical")
	p.awaitFeed("play-api", false)
	events, _ = p.watch(events.LastID)
	events.Await(`"type":"CHANGE"`, `"name":"play-api"`, `"severity":"CRITICAL"`, "its check alive")
	events.Await("SYNCED")

	p.runTwice("external", "External")
	p.awaitFeed("play-real", true)
	p.runTwice("external", "Maintenance")
	p.awaitFeed("play-real", false)
	p.run("external", "Deregister")

	deploy(p)
	p.run("launch", "Terminate")
	events.Await(`"name":"play-box"`, `"status":"TERMINATED"`)
	p.run("history", "History")
	p.checkAllWereSent()
}

// changePort updates the registered service, which stays healthy without another report.
func (p *playground) changePort() {
	const request = `{"query": "mutation { updateService(input: {id: \"play-api\", port: 8081}) { service { port } } }"}`
	says(p.t, command(p.t, p.curl[0], slices.Concat(p.curl[1:], []string{"-sS", "--noproxy", "*", "--json", request})...), "8081")
	until(p.t, "the feed has the new port", func() bool { return strings.Contains(p.run("find", "Find"), `"port":8081`) })
}

func (p *playground) deploy() {
	events, stop := p.watch("")
	defer stop()
	events.Await("SYNCED")
	p.runTwice("deploy", "Deploy")
	p.awaitFeed("play-site", true)
	p.run("deploy", "Remove")
	events.Await(`"name":"play-site"`, `"status":"TERMINATED"`)
}

func (p *playground) deployWithoutContainers() {
	says(p.t, p.request("deploy", "Deploy"), `"query":"# Needs containers`)
	says(p.t, p.send("deploy", "Deploy"), `"message":"a simulated node cannot`)
	says(p.t, p.send("deploy", "Remove"), "NOT_FOUND")
}

func (p *playground) awaitFeed(service string, isListed bool) {
	p.t.Helper()
	until(p.t, "the feed follows the health of "+service, func() bool {
		return strings.Contains(p.run("find", "Find"), `"service":"`+service) == isListed
	})
}

func (p *playground) checkAllWereSent() {
	operation := regexp.MustCompile(`(?m)^(?:query|mutation|subscription) (\w+)`)
	files, err := filepath.Glob(tabsDir + "*.graphql")
	check(p.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(p.t, err)
		for _, m := range operation.FindAllStringSubmatch(string(text), -1) {
			if !p.sent[m[1]] {
				p.t.Errorf("the test does not run %s of %s", m[1], file)
			}
		}
	}
}

// request returns what the playground sends for an operation of a tab.
func (p *playground) request(tab, operation string) string {
	query, err := os.ReadFile(tabsDir + tab + ".graphql")
	check(p.t, err)
	variables, _ := os.ReadFile(tabsDir + tab + ".json") // most tabs have none
	request, err := json.Marshal(map[string]any{
		"query": string(query), "operationName": operation, "variables": json.RawMessage(variables),
	})
	check(p.t, err)
	return string(request)
}

func (p *playground) command(ctx context.Context, tab, operation string, args ...string) *exec.Cmd {
	if p.sent == nil {
		p.sent = map[string]bool{}
	}
	p.sent[operation] = true
	common := []string{"-sSN", "--noproxy", "*", "--max-time", "300", "--json", p.request(tab, operation)}
	return exec.CommandContext(ctx, p.curl[0], slices.Concat(p.curl[1:], common, args)...)
}

func (p *playground) send(tab, operation string) string {
	p.t.Helper()
	out, err := p.command(p.t.Context(), tab, operation).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v: %s", operation, err, out)
	}
	return string(out)
}

// run is send for an operation that must succeed.
func (p *playground) run(tab, operation string) string {
	p.t.Helper()
	out := p.send(tab, operation)
	if !strings.HasPrefix(out, `{"data":`) || strings.Contains(out, `"errors":`) {
		p.t.Fatalf("%s: %s", operation, out)
	}
	return out
}

// runTwice is run for a mutation whose repetition must return the same object.
func (p *playground) runTwice(tab, operation string) {
	p.t.Helper()
	id := regexp.MustCompile(`"id":"[^"]+"`)
	first, second := id.FindString(p.run(tab, operation)), id.FindString(p.run(tab, operation))
	if first == "" || first != second {
		p.t.Fatalf("%s returns %s, and then %s", operation, first, second)
	}
}

func (p *playground) watch(lastID string) (_ *ssetest.Stream, stop func()) {
	ctx, stop := context.WithCancel(p.t.Context())
	curl := p.command(ctx, "watch", "Watch", "-H", "Accept: text/event-stream", "-H", "Last-Event-ID: "+lastID)
	out, err := curl.StdoutPipe()
	check(p.t, err)
	check(p.t, curl.Start())
	p.t.Cleanup(func() { _ = curl.Wait() })
	return ssetest.Read(p.t, out), stop
}
