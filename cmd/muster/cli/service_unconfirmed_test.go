package cli_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// serveHealthPage returns the port of a web server on loopback that has only the page /health.
func serveHealthPage(t *testing.T) (port string) {
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(http.ResponseWriter, *http.Request) {})
	site := httptest.NewServer(pages)
	t.Cleanup(site.Close)
	return site.URL[strings.LastIndex(site.URL, ":")+1:]
}

// A mistyped path leaves a check OK until failAfter runs have failed. Neither --wait nor --prune may rely on that.
func TestServiceRegister_PrunesAndSucceedsOnlyAfterAPassedRun(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	m := startMonitor(t)
	const item = "{name: api, address: 127.0.0.1, port: %s, checks: [{kind: http, path: %s, interval: 1s, failAfter: 1000}]}"
	listed, dropped := serveHealthPage(t), serveHealthPage(t)
	m.muster(exit.OK, m.applying(fmt.Sprintf(item, listed, "/health"), fmt.Sprintf(item, dropped, "/health"))+" --wait")

	mistyped := m.applying(fmt.Sprintf(item, listed, "/helth"))
	m.muster(exit.Conflict, mistyped+pruneAtOnce, "kept api@127.0.0.1:"+dropped, "HEALTHY only by earlier runs")
	m.muster(exit.Wait, mistyped+" --wait --wait-timeout 1ms", "its check http has not passed")
	m.muster(exit.Wait, "service update svc-1 --check path=/typo --wait --wait-timeout 1s", "its check http has not passed")

	corrected := m.applying(fmt.Sprintf(item, listed, "/health"))
	m.muster(exit.OK, corrected+" --prune --wait", "removed api@127.0.0.1:"+dropped)
}

// A wait that takes the items in turn would ask for the first one again and again, and for the others only at the end.
func TestServiceRegister_WaitsForAllItemsTogether(t *testing.T) {
	t.Parallel()
	m := startMonitor(t)
	file := m.applying(backend(1, 80, "main"), backend(2, 80, "main"), backend(3, 80, "main"))
	target, err := url.Parse(m.env["MUSTER_SERVER"])
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte(`"operationName":"ServiceByID"`)) && bytes.Contains(body, []byte(`"svc-3"`)) {
			for _, id := range []string{"svc-1", "svc-2", "svc-3"} {
				run(m.env, "service", "check", id, "up", "ok")
			}
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()

	watched := &monitor{t, map[string]string{"MUSTER_SERVER": proxy.URL, "MUSTER_KEY": m.env["MUSTER_KEY"]}}
	watched.muster(exit.OK, file+" --wait --wait-timeout 1m", "not UNKNOWN")
}

// The run that confirms a check of a service in an instance causes no event, so the wait has to ask for it.
func TestServiceWait_PollsAServiceInAnInstanceUntilItsChecksHavePassed(t *testing.T) {
	t.Parallel()
	const healthy = `"checks": [{"name": "up", "kind": "TCP", "port": 80}], "status": "RUNNING", "health": "HEALTHY"`
	const unconfirmed, confirmed = healthy + `, "unconfirmedChecks": ["up"]`, healthy + `, "unconfirmedChecks": []`
	var queries atomic.Int32
	events := &deployments{[]string{unconfirmed}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct{ OperationName string }
		if !websocket.IsWebSocketUpgrade(r) {
			_ = json.NewDecoder(r.Body).Decode(&request)
		}
		if request.OperationName != "ServiceByID" {
			events.ServeHTTP(w, r)
			return
		}
		state := confirmed
		if queries.Add(1) == 1 {
			state = unconfirmed
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"data": {"service": %s}}`, changed(state))
	}))
	defer server.Close()

	m := &monitor{t, map[string]string{"MUSTER_SERVER": server.URL, "MUSTER_KEY": someKey}}
	m.muster(exit.OK, "service deploy web --instance i-7 --wait --wait-timeout 1m -- web")
	if got := queries.Load(); got != 2 {
		t.Errorf("the command has read the service %d times, want 2", got)
	}
}
