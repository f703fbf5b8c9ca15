package transport_test

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

const (
	jsonType     = "application/json"
	responseType = "application/graphql-response+json"
)

// exchange sends a request and returns the answer with its body.
func (f *fixture) exchange(method, target, body string, header map[string]string) (*http.Response, string) {
	f.t.Helper()
	r, err := http.NewRequestWithContext(f.t.Context(), method, f.server.URL+target, strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	r.Header.Set("Content-Type", jsonType)
	for key, value := range header {
		r.Header.Set(key, value)
	}
	response, err := f.server.Client().Do(r)
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return response, string(b)
}

// query posts a text and returns the body of the answer.
func (f *fixture) query(text string, variables map[string]any) string {
	f.t.Helper()
	b, err := json.Marshal(map[string]any{"query": text, "variables": variables})
	if err != nil {
		f.t.Fatal(err)
	}
	_, body := f.exchange(http.MethodPost, "/", string(b), nil)
	return body
}

// Each form of an HTTP request, valid or not, gets its status, media type and body. The status 405 comes with the
// header Allow.
func TestHTTP_Exchanges(t *testing.T) {
	const version = `{"query":"{ serverInfo { version } }"}`
	get := func(query string) string { return "/?query=" + url.QueryEscape(query) }
	for _, tc := range []struct {
		name       string
		method     string // default: POST
		target     string // default: /
		body       string
		header     map[string]string
		wantStatus int
		wantType   string // default: jsonType
		want       string // the beginning of the body
	}{
		{name: "post", body: version, wantStatus: 200, want: `{"data":{"serverInfo":{"version":"1.2.3"}}}`},
		{
			name:       "post, newer type",
			body:       version,
			header:     map[string]string{"Accept": responseType},
			wantStatus: 200,
			wantType:   responseType,
			want:       `{"data":`,
		},
		{
			name:       "any type",
			body:       version,
			header:     map[string]string{"Accept": "*/*"},
			wantStatus: 200,
			want:       `{"data":`,
		},
		{
			name:       "weights",
			body:       version,
			header:     map[string]string{"Accept": responseType + ";q=0.5, application/json;q=0.9"},
			wantStatus: 200,
			want:       `{"data":`,
		},
		{
			name:       "weight of zero",
			body:       version,
			header:     map[string]string{"Accept": "application/json;q=0, */*"},
			wantStatus: 406,
			want:       `{"errors":[{"message":"accept `,
		},
		{
			name:       "no type that is served",
			body:       version,
			header:     map[string]string{"Accept": "text/html"},
			wantStatus: 406,
			want:       `{"errors":[{"message":"accept `,
		},
		{name: "get", method: "GET", target: get("{ serverInfo { version } }"), wantStatus: 200, want: `{"data":`},
		{
			name:       "get with variables",
			method:     "GET",
			target:     get("query($i: ID!) { node(id: $i) { id } }") + "&variables=" + url.QueryEscape(`{"i":"n9"}`),
			wantStatus: 200,
			want:       `{"data":{"node":{"id":"n9"}}}`,
		},
		{
			name:       "get with bad variables",
			method:     "GET",
			target:     get("{ serverInfo { version } }") + "&variables=7",
			wantStatus: 400,
			want:       `{"errors":[{"message":"variables must be a JSON object"`,
		},
		{
			name:       "get of a mutation",
			method:     "GET",
			target:     get(`mutation { heartbeat(input: {uid: "u", incarnation: 1}) { epoch } }`),
			wantStatus: 405,
			want:       `{"errors":[{"message":"a mutation needs POST`,
		},
		{
			name:       "get of a subscription",
			method:     "GET",
			target:     get("subscription { nodeChanges { type } }"),
			wantStatus: 405,
			want:       `{"errors":[{"message":"a subscription needs WebSocket`,
		},
		{name: "get of nothing", method: "GET", wantStatus: 400, want: `{"errors":[{"message":"query: it is missing`},
		{
			name:       "subscription",
			body:       `{"query":"subscription { nodeChanges { type } }"}`,
			header:     map[string]string{"Accept": responseType},
			wantStatus: 400,
			wantType:   responseType,
			want:       `{"errors":[{"message":"a subscription needs WebSocket`,
		},
		{name: "put", method: "PUT", body: version, wantStatus: 405, want: `{"errors":[{"message":"the method PUT`},
		{
			name:       "text",
			body:       version,
			header:     map[string]string{"Content-Type": "text/plain"},
			wantStatus: 415,
			want:       `{"errors":[{"message":"send the request as application/json`,
		},
		{
			name:       "form",
			body:       "query={a}",
			header:     map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
			wantStatus: 415,
			want:       `{"errors":`,
		},
		{
			name:       "multipart",
			body:       version,
			header:     map[string]string{"Content-Type": "multipart/form-data; boundary=x"},
			wantStatus: 415,
			want:       `{"errors":`,
		},
		{
			name:       "latin",
			body:       version,
			header:     map[string]string{"Content-Type": "application/json; charset=latin1"},
			wantStatus: 415,
			want:       `{"errors":`,
		},
		{
			name:       "utf-8",
			body:       version,
			header:     map[string]string{"Content-Type": "application/json; charset=UTF-8"},
			wantStatus: 200,
			want:       `{"data":`,
		},
		{
			name:       "something follows",
			body:       version + "{}",
			wantStatus: 400,
			want:       `{"errors":[{"message":"the body is not one GraphQL request`,
		},
		{
			name:       "a batch",
			body:       "[" + version + "]",
			wantStatus: 400,
			want:       `{"errors":[{"message":"the body is not one GraphQL request`,
		},
		{
			name:       "bad JSON",
			body:       `{"query":`,
			wantStatus: 400,
			want:       `{"errors":[{"message":"the body is not one GraphQL request`,
		},
		{
			name:       "syntax error",
			body:       `{"query":"{"}`,
			wantStatus: 200,
			want:       `{"errors":[{"message":"Expected Name, found`,
		},
		{
			name:       "syntax error, newer type",
			body:       `{"query":"{"}`,
			header:     map[string]string{"Accept": responseType},
			wantStatus: 400,
			wantType:   responseType,
			want:       `{"errors":[{"message":"Expected Name, found`,
		},
		{
			name:       "no such operation",
			body:       `{"query":"query A { serverInfo { version } }","operationName":"B"}`,
			wantStatus: 200,
			want:       `{"errors":[{"message":"operation B not found","extensions":{"code":"INVALID"}}]}`,
		},
		{
			name:       "other site",
			body:       version,
			header:     map[string]string{"Sec-Fetch-Site": "cross-site"},
			wantStatus: 403,
			want:       `{"errors":[{"message":"this page's origin may not call`,
		},
		{
			name:       "a query of another site",
			method:     "GET",
			target:     "/?query={serverInfo{version}}",
			header:     map[string]string{"Sec-Fetch-Site": "same-site"},
			wantStatus: 403,
			want:       `{"errors":[{"message":"this page's origin may not call`,
		},
		{
			name:       "a link that was typed",
			method:     "GET",
			target:     "/?query={serverInfo{version}}",
			header:     map[string]string{"Sec-Fetch-Site": "none"},
			wantStatus: 200,
			want:       `{"data":`,
		},
		{
			name:       "the question of another site's browser",
			method:     "OPTIONS",
			header:     map[string]string{"Sec-Fetch-Site": "cross-site", "Origin": "https://evil.example"},
			wantStatus: 403,
			want:       `{"errors":`,
		},
		{
			name:       "allowed origin",
			body:       version,
			header:     map[string]string{"Sec-Fetch-Site": "cross-site", "Origin": "https://console.example"},
			wantStatus: 200,
			want:       `{"data":`,
		},
		{
			name:       "bad key",
			body:       version,
			header:     map[string]string{"Authorization": "bad"},
			wantStatus: 401,
			want:       `{"errors":[{"message":"the key is not known","extensions":{"code":"UNAUTHENTICATED"}}]}`,
		},
		{
			name:       "a role that is too low",
			body:       `{"query":"mutation { heartbeat(input: {uid: \"u\", incarnation: 1}) { epoch } }"}`,
			header:     map[string]string{"Authorization": "viewer"},
			wantStatus: 200,
			want:       `{"errors":[{"message":"the role NODE is needed"`,
		},
		{
			name:       "10 MB",
			body:       `{"query":"` + strings.Repeat(" ", 10<<20) + `"}`,
			wantStatus: 413,
			want:       `{"errors":[{"message":"the body has more than 8388608 bytes`,
		},
		{
			name:       "100 KB of a query",
			body:       `{"query":"{ serverInfo { version } }` + strings.Repeat(" ", 100<<10) + `"}`,
			wantStatus: 429,
			want:       `{"errors":[{"message":"the request has 102`,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(t, transport.Options{
				Origins: []string{"https://console.example"},
				Authenticate: func(ctx context.Context, r *http.Request, _ map[string]any) (model.Principal, error) {
					return authenticate(ctx, r, map[string]any{"key": r.Header.Get("Authorization")})
				},
			})
			response, body := f.exchange(cmp.Or(tc.method, http.MethodPost), cmp.Or(tc.target, "/"), tc.body, tc.header)
			if response.StatusCode != tc.wantStatus {
				t.Errorf("status %d, want %d", response.StatusCode, tc.wantStatus)
			}
			if got := response.Header.Get("Content-Type"); got != cmp.Or(tc.wantType, jsonType)+"; charset=utf-8" {
				t.Errorf("type %q", got)
			}
			if !strings.HasPrefix(body, tc.want) {
				t.Errorf("body %.200s\nwant %s", body, tc.want)
			}
			if tc.wantStatus == http.StatusMethodNotAllowed && response.Header.Get("Allow") == "" {
				t.Error("no Allow")
			}
		})
	}
}

// A report of 500 KiB, far above the usual limit of a request, is accepted over HTTP.
func TestHTTP_LargeReportOfAnAgent(t *testing.T) {
	f := newFixture(t, transport.Options{})
	input := map[string]any{
		"uid": "u", "incarnation": 1, "sequence": 1, "epoch": epoch, "appliedRevision": 1, "instances": []any{
			map[string]any{"machine": strings.Repeat("m", 500<<10), "epoch": epoch, "id": "i-1", "generation": 1, "status": "RUNNING"},
		},
	}
	body := f.query(`mutation($input: ReportInstancesInput!) { reportInstances(input: $input) { revision } }`, map[string]any{"input": input})
	if body != `{"data":{"reportInstances":{"revision":1}}}` {
		t.Errorf("got %.200s", body)
	}
}

// A mistake of the caller, or a timeout, gets an error with a documented code, and with the field if one is at fault.
// No such error counts as INTERNAL.
func TestErrors_AreOfTheClosedList(t *testing.T) {
	for _, tc := range []struct {
		name, query string
		variables   map[string]any
		want        string
	}{
		{
			name:  "known",
			query: `{ node(id: "gone") { id } }`,
			want:  `{"errors":[{"message":"no node gone; list them with nodes","path":["node"],"locations":[{"line":1,"column":3}],"extensions":{"code":"NOT_FOUND"}}],"data":{"node":null}}`,
		},
		{
			name:  "a field of an input",
			query: `mutation { cordonNode(input: {id: "a", reason: "x"}) { revision } }`,
			want:  `"extensions":{"code":"INVALID","field":"reason"}`,
		},
		{
			name:      "a wrong variable",
			query:     `query($f: Int) { nodes(first: $f) { totalCount } }`,
			variables: map[string]any{"f": "x"},
			want:      `"extensions":{"code":"INVALID","field":"first"}`,
		},
		{
			name: "a variable within an input, in a fragment",
			query: `mutation($v: CheckInput!) { ...M } fragment M on Mutation {
				registerService(input: {name: "a", checks: [{name: "a", kind: TTL}, $v]}) { revision } }`,
			variables: map[string]any{"v": map[string]any{"name": "b", "kind": "NOPE"}},
			want:      `"extensions":{"code":"INVALID","field":"checks[1].kind"}`,
		},
		{
			name:      "a wrong part of a variable",
			query:     `mutation($input: HeartbeatInput!) { heartbeat(input: $input) { epoch } }`,
			variables: map[string]any{"input": map[string]any{"uid": "u"}},
			want:      `"extensions":{"code":"INVALID","field":"incarnation"}`,
		},
		{
			name:  "a wrong scalar",
			query: `{ changes(since: "x") { oldest } }`,
			want:  `"extensions":{"code":"INVALID","field":"cursor"}`,
		},
		{
			name:  "a wrong scalar in an input",
			query: `mutation { launchInstance(input: {type: NANO, queueTimeout: "soon"}) { revision } }`,
			want:  `"extensions":{"code":"INVALID","field":"queueTimeout"}`,
		},
		{
			name:      "a wrong scalar in a variable, which fails only its field",
			query:     `query($since: Cursor!) { changes(since: $since) { oldest } }`,
			variables: map[string]any{"since": "x"},
			want:      `"field":"cursor"}}],"data":{"changes":null}`,
		},
		{name: "an unknown value", query: `{ nodes(filter: {role: NOPE}) { totalCount } }`, want: `"code":"INVALID"`},
		{name: "time", query: `{ node(id: "slow") { id } }`, want: `"code":"UNAVAILABLE"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(t, transport.Options{OperationTime: 200 * time.Millisecond})
			if got := f.query(tc.query, tc.variables); !strings.Contains(got, tc.want) {
				t.Errorf("got  %s\nwant %s", got, tc.want)
			}
			if f.handler.Stats().Internal != 0 {
				t.Error("it was counted as INTERNAL")
			}
		})
	}
}

// If a resolver panics or returns an unexpected error, the client gets only INTERNAL and a reference, which is also in
// the server's log.
func TestErrors_InternalsStayInside(t *testing.T) {
	for _, query := range []string{
		`{ node(id: "boom") { id } }`, `{ node(id: "panic") { id } }`, `{ instanceTypes { type } }`, `{ node(id: "a") { changes { reason } } }`,
	} {
		t.Run(query, func(t *testing.T) {
			var log strings.Builder
			f := newFixture(t, transport.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			body := f.query(query, nil)
			var answer struct {
				Errors []struct {
					Message    string
					Extensions struct{ Code, Reference string }
				}
			}
			if err := json.Unmarshal([]byte(body), &answer); err != nil || len(answer.Errors) != 1 {
				t.Fatalf("%v in %s", err, body)
			}
			e := answer.Errors[0].Extensions
			if e.Code != "INTERNAL" || len(e.Reference) != 12 || strings.Contains(body, "secret") || strings.Contains(body, "nil pointer") {
				t.Errorf("got %s", body)
			}
			if !strings.Contains(log.String(), e.Reference) || f.handler.Stats().Internal != 1 {
				t.Errorf("the log has no %s: %s", e.Reference, log.String())
			}
		})
	}
}

// Only a page of an allowed origin gets the header Access-Control-Allow-Origin, and any other page gets the status 403.
// No page may send credentials.
func TestHTTP_SharesItsAnswersWithAllowedOriginsAlone(t *testing.T) {
	f := newFixture(t, transport.Options{Origins: []string{"https://console.example"}})
	for _, tc := range []struct {
		method, origin, wantAllowed string
		wantStatus                  int
	}{
		{method: "OPTIONS", origin: "https://console.example", wantAllowed: "https://console.example", wantStatus: 204},
		{method: "POST", origin: "https://console.example", wantAllowed: "https://console.example", wantStatus: 200},
		{method: "OPTIONS", origin: "https://console.example.evil.example", wantStatus: 403},
		{method: "POST", origin: "https://evil.example", wantStatus: 403},
		{method: "POST", origin: "null", wantStatus: 403},
	} {
		t.Run(tc.method+" "+tc.origin, func(t *testing.T) {
			response, _ := f.exchange(tc.method, "/", `{"query":"{ serverInfo { version } }"}`, map[string]string{"Origin": tc.origin})
			if got := response.Header.Get("Access-Control-Allow-Origin"); got != tc.wantAllowed || response.StatusCode != tc.wantStatus {
				t.Errorf("status %d, shared with %q", response.StatusCode, got)
			}
			if got := response.Header.Get("Access-Control-Allow-Credentials"); got != "" {
				t.Errorf("credentials are let in: %q", got)
			}
		})
	}
}
