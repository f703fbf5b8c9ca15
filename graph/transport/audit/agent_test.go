package audit_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/validator"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/protocol/apischema"
	"github.com/muster-cloud/muster/model"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serveWithKeys starts a server that requires keys. Its client is an ADMIN.
func serveWithKeys(t *testing.T, args ...string) *server {
	dir := filepath.Join(t.TempDir(), "data")
	s := serve(t, append(args, "--keyless=false", "--data-dir", dir)...)
	key, err := os.ReadFile(filepath.Join(dir, "admin.key"))
	check(t, errors.Join(err, s.api.Close()))
	s.api, err = client.New(client.Options{URL: strings.TrimSuffix(s.http, "/graphql"), Key: strings.TrimSpace(string(key))})
	check(t, err)
	return s
}

func startAgent(t *testing.T, url, token, state string) (kill func()) {
	agent := exec.Command("node", "../../../examples/javascript/agent.mjs", "--url", url, "--state", state)
	agent.Env = append(os.Environ(), "MUSTER_JOIN="+token)
	agent.Stderr = t.Output()
	check(t, agent.Start())
	kill = sync.OnceFunc(func() {
		_ = agent.Process.Kill()
		_ = agent.Wait()
	})
	t.Cleanup(kill)
	return kill
}

// proxyForCoreSchema returns the URL of a proxy to the server. The test fails if a request to that proxy, with its
// variables, is not valid against the core of the schema.
func proxyForCoreSchema(t *testing.T, s *server) string {
	t.Helper()
	core := apischema.LoadCore()
	target, err := url.Parse(strings.TrimSuffix(s.http, "/graphql"))
	check(t, err)
	forward := &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ErrorLog: log.New(t.Output(), "", 0),
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the test has killed the sender
		}
		if err := validateRequest(core, body); err != nil {
			t.Errorf("the request %s needs more than the core of the schema: %v", body, err)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL + "/graphql"
}

func validateRequest(schema *ast.Schema, body []byte) error {
	var request struct {
		Query     string
		Variables map[string]any
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return err
	}
	document, errs := gqlparser.LoadQueryWithRules(schema, request.Query, rules.NewDefaultRules())
	if len(errs) > 0 {
		return errs
	}
	_, err := validator.VariableValues(schema, document.Operations[0], request.Variables)
	return err
}

// healthEvent has the fields of an event for which the test waits.
type healthEvent struct {
	Kind     model.ChangeKind
	Name     string
	Severity model.Severity
}

var errSeen = errors.New("the event has arrived")

// The JavaScript agent of the examples joins, runs an instance, publishes its service and applies new checks. A watcher
// of health sees each crash and recovery of the process and the agent, also across a kill of the server. The agent
// needs only the core of the schema.
func TestExample_Agent(t *testing.T) {
	s := serveWithKeys(t, "--heartbeat-interval", "1s", "--unhealthy-after", "4s")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	info, err := s.api.ServerInfo(ctx)
	check(t, err)
	last := client.Event{Cursor: info.Cursor}
	await := func(want healthEvent) {
		t.Helper()
		err := s.api.WatchHealth(ctx, nil, client.WatchOptions{Since: last.Cursor}, func(e client.Event) error {
			last = e
			if (healthEvent{Kind: e.Kind, Name: e.Name, Severity: e.Severity}) == want {
				return errSeen
			}
			return nil
		})
		if !errors.Is(err, errSeen) {
			t.Fatalf("the watcher has not seen %+v: %v", want, err)
		}
	}
	token, err := s.api.CreateJoinToken(ctx, model.CreateJoinTokenInput{Grants: []string{"feed=demo/page"}})
	check(t, err)
	state := filepath.Join(t.TempDir(), "agent.json")
	proxy := proxyForCoreSchema(t, s)
	kill := startAgent(t, proxy, token.Text, state)
	await(healthEvent{Kind: model.KindNode, Name: "js", Severity: model.SeverityOK})

	_, err = s.api.LaunchInstance(ctx, model.LaunchInstanceInput{Type: model.Nano, Name: "box"})
	check(t, err)
	await(healthEvent{Kind: model.KindInstance, Name: "box", Severity: model.SeverityOK})
	pid := *last.Instance.PID
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityOK})
	s.visitPublishedPage(ctx)

	// The agent applies new checks. It can't run a command, so it reports that check as UNKNOWN.
	page := last.Service.ID
	portCheck := model.Check{Name: "port", Kind: model.TCPCheck}
	commandCheck := model.Check{Name: "command", Kind: model.ExecCheck, Command: []string{"true"}}
	_, err = s.api.UpdateService(ctx, model.UpdateServiceInput{ID: page, Checks: []model.Check{portCheck, commandCheck}})
	check(t, err)
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityBusy})
	isUnknownCommand := func(r model.CheckResult) bool { return r.Name == "command" && r.Status == model.CheckUnknown }
	if results := last.Service.CheckResults; !slices.ContainsFunc(results, isUnknownCommand) {
		t.Errorf("check results = %+v, want UNKNOWN for the check command", results)
	}
	_, err = s.api.UpdateService(ctx, model.UpdateServiceInput{ID: page, Checks: []model.Check{portCheck}})
	check(t, err)
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityOK})

	check(t, syscall.Kill(pid, syscall.SIGKILL))
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityCritical})
	s.end(os.Kill)
	s.start()
	_, err = s.api.StartInstance(ctx, "box")
	check(t, err)
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityOK})
	s.visitPublishedPage(ctx)

	kill()
	await(healthEvent{Kind: model.KindNode, Name: "js", Severity: model.SeverityCritical})
	startAgent(t, proxy, "", state)
	await(healthEvent{Kind: model.KindNode, Name: "js", Severity: model.SeverityOK})
	await(healthEvent{Kind: model.KindInstance, Name: "box", Severity: model.SeverityCritical}) // its process has ended with the agent
	_, err = s.api.StartInstance(ctx, "box")
	check(t, err)
	await(healthEvent{Kind: model.KindService, Name: "page", Severity: model.SeverityOK})
}

// visitPublishedPage waits for an entry of the discovery feed, and requests the page at its address.
func (s *server) visitPublishedPage(ctx context.Context) {
	s.t.Helper()
	var url string
	err := s.api.WatchRegistrations(ctx, nil, client.WatchOptions{}, func(e client.Event) error {
		if e.Registration == nil || e.Left {
			return nil
		}
		url = fmt.Sprintf("http://%s:%d/", e.Registration.Address, *e.Registration.Port)
		return errSeen
	})
	if !errors.Is(err, errSeen) {
		s.t.Fatalf("nothing was published: %v", err)
	}
	response, err := http.Get(url)
	check(s.t, err)
	defer response.Body.Close()
	if page, err := io.ReadAll(response.Body); string(page) != "hello from i-1" {
		s.t.Errorf("the page is %q, %v", page, err)
	}
}
