package checkout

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
	"github.com/muster-cloud/muster/internal/test/wait"
)

const tabsDir = "../../../server/console/ui/tabs/"

// Playground sends the operations of the playground's tabs by curl.
type Playground struct {
	t    *testing.T
	curl []string        // the command, with the address and the key
	sent map[string]bool // by the name of the operation
}

// NewPlayground returns a playground that uses a curl command, which has the address of the API and a key.
func NewPlayground(t *testing.T, curl ...string) *Playground { return &Playground{t: t, curl: curl} }

// Playground returns the playground of the checkout's server.
func (c *Checkout) Playground() *Playground {
	return NewPlayground(c.t, "curl", "-H", "Authorization: Bearer "+c.Key(), api)
}

// RunTabs runs every operation unchanged. curl follows the Watch tab by server-sent events, is ended, and resumes.
func (p *Playground) RunTabs(deploy func(*Playground)) {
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
func (p *Playground) changePort() {
	const request = `{"query": "mutation { updateService(input: {id: \"play-api\", port: 8081}) { service { port } } }"}`
	wantText(p.t, p.post(request), "8081")
	wait.Until(p.t, "the feed has the new port", func() bool { return strings.Contains(p.run("find", "Find"), `"port":8081`) })
}

// Deploy runs the tab Deploy on a real node.
func (p *Playground) Deploy() {
	events, stop := p.watch("")
	defer stop()
	events.Await("SYNCED")
	p.runTwice("deploy", "Deploy")
	p.awaitFeed("play-site", true)
	p.run("deploy", "Remove")
	events.Await(`"name":"play-site"`, `"status":"TERMINATED"`)
}

// DeployWithoutContainers requires that a simulated node refuses the tab Deploy.
func (p *Playground) DeployWithoutContainers() {
	wantText(p.t, p.request("deploy", "Deploy"), `"query":"# Needs containers`)
	wantText(p.t, p.send("deploy", "Deploy"), `"message":"a simulated node cannot`)
	wantText(p.t, p.send("deploy", "Remove"), "NOT_FOUND")
}

func (p *Playground) awaitFeed(service string, isListed bool) {
	p.t.Helper()
	wait.Until(p.t, "the feed follows the health of "+service, func() bool {
		return strings.Contains(p.run("find", "Find"), `"service":"`+service) == isListed
	})
}

func (p *Playground) checkAllWereSent() {
	operation := regexp.MustCompile(`(?m)^(?:query|mutation|subscription) (\w+)`)
	files, err := filepath.Glob(tabsDir + "*.graphql")
	mustSucceed(p.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		mustSucceed(p.t, err)
		for _, m := range operation.FindAllStringSubmatch(string(text), -1) {
			if !p.sent[m[1]] {
				p.t.Errorf("the test does not run %s of %s", m[1], file)
			}
		}
	}
}

// post sends a request that no tab has, and returns the answer.
func (p *Playground) post(request string) string {
	return output(p.t, p.curl[0], slices.Concat(p.curl[1:], []string{"-sS", "--noproxy", "*", "--json", request})...)
}

// request returns what the playground sends for an operation of a tab.
func (p *Playground) request(tab, operation string) string {
	query, err := os.ReadFile(tabsDir + tab + ".graphql")
	mustSucceed(p.t, err)
	variables, _ := os.ReadFile(tabsDir + tab + ".json") // most tabs have none
	request, err := json.Marshal(map[string]any{
		"query": string(query), "operationName": operation, "variables": json.RawMessage(variables),
	})
	mustSucceed(p.t, err)
	return string(request)
}

func (p *Playground) command(ctx context.Context, tab, operation string, args ...string) *exec.Cmd {
	if p.sent == nil {
		p.sent = map[string]bool{}
	}
	p.sent[operation] = true
	common := []string{"-sSN", "--noproxy", "*", "--max-time", "300", "--json", p.request(tab, operation)}
	return exec.CommandContext(ctx, p.curl[0], slices.Concat(p.curl[1:], common, args)...)
}

func (p *Playground) send(tab, operation string) string {
	p.t.Helper()
	out, err := p.command(p.t.Context(), tab, operation).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v: %s", operation, err, out)
	}
	return string(out)
}

// run is send for an operation that must succeed.
func (p *Playground) run(tab, operation string) string {
	p.t.Helper()
	out := p.send(tab, operation)
	if !isSuccess(out) {
		p.t.Fatalf("%s: %s", operation, out)
	}
	return out
}

// runTwice is run for a mutation whose repetition must return the same object.
func (p *Playground) runTwice(tab, operation string) {
	p.t.Helper()
	id := regexp.MustCompile(`"id":"[^"]+"`)
	first, second := id.FindString(p.run(tab, operation)), id.FindString(p.run(tab, operation))
	if first == "" || first != second {
		p.t.Fatalf("%s returns %s, and then %s", operation, first, second)
	}
}

func (p *Playground) watch(lastID string) (_ *ssetest.Stream, stop func()) {
	ctx, stop := context.WithCancel(p.t.Context())
	curl := p.command(ctx, "watch", "Watch", "-H", "Accept: text/event-stream", "-H", "Last-Event-ID: "+lastID)
	out, err := curl.StdoutPipe()
	mustSucceed(p.t, err)
	mustSucceed(p.t, curl.Start())
	p.t.Cleanup(func() { _ = curl.Wait() })
	return ssetest.Read(p.t, out), stop
}
