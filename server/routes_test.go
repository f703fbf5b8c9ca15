package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// way is what was decided about a route: written by hand, as the rules of the fields.
type way struct {
	public        bool   // strangers are let in too
	open          string // the callers that are
	method, path  string // a request
	body          string
	bodyEach      func(w *accessCluster) string // instead of body, another one each time
	wantsItsStart bool                          // of a public route: 200 and nothing else
}

func ways() map[string]way {
	const reads = admin + operator + viewer
	return map[string]way{
		"/graphql":            {open: everybody + deployer, method: "POST", path: "/graphql", body: `{"query": "{ __typename }"}`},
		"/playground":         {public: true, method: "GET", path: "/playground"},
		"/playground/":        {public: true, method: "GET", path: "/playground/"},
		"GET /console/{file}": {public: true, method: "GET", path: "/console/console.js", wantsItsStart: true},
		"POST /sign-in": {public: true, method: "POST", path: "/sign-in", bodyEach: func(w *accessCluster) string {
			_, code, _ := strings.Cut(w.must(viewer, `mutation { createSignIn(input: {}) { path } }`, "createSignIn", "path"), "#")
			return fmt.Sprintf(`{"code": %q}`, code)
		}, wantsItsStart: true},
		"POST /sign-out":                         {open: strings.Replace(everybody, joining, deployer, 1), method: "POST", path: "/sign-out"},
		"PUT /images/{name}":                     {open: admin + operator + deployer, method: "PUT", path: "/images/shop.x", body: "no archive"},
		"GET /images/blobs/{digest}":             {open: admin + node, method: "GET", path: "/images/blobs/sha256:" + strings.Repeat("a", 64)},
		"PUT /uploads/{name}":                    {open: admin + operator + scopedOperator, method: "PUT", path: "/uploads/x"},
		"PUT /mounted-files":                     {open: admin + operator + scopedOperator + deployer, method: "PUT", path: "/mounted-files"},
		"GET /uploads/{sha256}":                  {open: admin + node, method: "GET", path: "/uploads/none"},
		"/volume-backups/{job}/{name}/{path...}": {open: admin + node, method: "GET", path: "/volume-backups/job-1/none/config"},
		"POST /volume-copies/{job}":              {open: admin + node, method: "POST", path: "/volume-copies/job-1"},
		"GET /backup":                            {open: admin, method: "GET", path: "/backup"},
		"GET /exec/{instance}":                   {open: admin + operator + scopedOperator + deployer, method: "GET", path: "/exec/i-1"},
		"GET /exec/services/{service}":           {open: admin + operator + scopedOperator + deployer, method: "GET", path: "/exec/services/svc-1"},
		"GET /exec/volumes/{volume}":             {open: admin + operator + scopedOperator + deployer, method: "GET", path: "/exec/volumes/none"},
		"GET /forward/{instance}":                {open: admin + operator + scopedOperator + deployer, method: "GET", path: "/forward/i-1"},
		"GET /exec/sessions/{session}":           {open: admin + node, method: "GET", path: "/exec/sessions/none"},
		"POST /servers/join":                     {open: joining, method: "POST", path: "/servers/join", body: "none"},
		"GET /healthz":                           {public: true, method: "GET", path: "/healthz", wantsItsStart: true},
		"GET /readyz":                            {public: true, method: "GET", path: "/readyz", wantsItsStart: true},
		"GET /discovery/prometheus":              {open: lookers, method: "GET", path: "/discovery/prometheus"},
		"GET /metrics":                           {open: reads, method: "GET", path: "/metrics"},
		"GET /debug/pprof/":                      {open: admin, method: "GET", path: "/debug/pprof/heap"},
		"GET /debug/pprof/profile":               {open: admin, method: "GET", path: "/debug/pprof/profile?seconds=1"},
		"GET /debug/pprof/trace":                 {open: admin, method: "GET", path: "/debug/pprof/trace?seconds=0.01"},
		"GET /{$}":                               {public: true, method: "GET", path: "/"},
	}
}

// Every route that is served has a rule here, and every rule its route.
func TestMatrix_Routes(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newAccessCluster(t)
	rules := ways()
	for pattern := range rules {
		if !slices.Contains(w.Patterns(), pattern) {
			t.Errorf("%s has a rule here, and is not served", pattern)
		}
	}
	for _, pattern := range w.Patterns() {
		rule, ok := rules[pattern]
		if !ok {
			t.Errorf("%s is new: decide who may use it, and write its rule down here", pattern)
			continue
		}
		t.Run(pattern, func(t *testing.T) {
			for _, name := range append(strings.Split(everybody+deployer, ""), strangers()...) {
				w.checkRoute(t, rule, name)
			}
		})
	}
	a := w.http(w.fresh("no key"), "GET", "/nowhere", "")
	if a.status != http.StatusNotFound || !strings.Contains(a.body, "/graphql") || !strings.Contains(a.body, "/playground/") {
		t.Errorf("an unknown path: %d %s", a.status, a.body)
	}
	if a := w.http(w.fresh("no key"), "POST", "/healthz", ""); a.status != http.StatusMethodNotAllowed {
		t.Errorf("a wrong method: %d %s", a.status, a.body)
	}
}

func (w *accessCluster) checkRoute(t *testing.T, rule way, name string) {
	t.Helper()
	body := rule.body
	if rule.bodyEach != nil {
		body = rule.bodyEach(w)
	}
	a := w.http(w.fresh(name), rule.method, rule.path, body)
	stranger := slices.Contains(strangers(), name)
	switch {
	case rule.public && (a.status >= http.StatusBadRequest || rule.wantsItsStart && a.status != http.StatusOK),
		strings.Contains(rule.open, name) && (a.status == http.StatusUnauthorized || a.status == http.StatusForbidden):
		t.Errorf("%s is let through, and got %d %s", name, a.status, a.body)
	case rule.public, strings.Contains(rule.open, name):
	case stranger && (a.status != http.StatusUnauthorized || a.code != "UNAUTHENTICATED"),
		!stranger && (a.status != http.StatusForbidden || a.code != "FORBIDDEN"):
		t.Errorf("%s is not let through, and got %d %s", name, a.status, a.body)
	}
}

func TestMatrix_CommandsInInstancesOutsideOfAScope(t *testing.T) {
	t.Parallel()
	w := newAccessCluster(t)
	for object, want := range map[string]model.Code{"own instance": model.Conflict, "foreign instance": model.NotFound} {
		c, err := client.New(client.Options{URL: w.URL(), Key: w.keys[scopedOperator]})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Exec(t.Context(), model.InstanceID(w.ids[object]), model.ExecRequest{Command: []string{"true"}}, client.ExecStreams{})
		if model.CodeOf(err) != want {
			t.Errorf("%s: %v", object, err)
		}
		_ = c.Close()
	}
}
