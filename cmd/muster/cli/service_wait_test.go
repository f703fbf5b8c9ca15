package cli_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// deployments answers `service deploy` with svc-1, and its watch of services with the given changes of svc-1.
type deployments struct{ changes []string }

func changed(rest string) string {
	return `{"id": "svc-1", "name": "web", "instanceId": "i-7", "createdAt": "2026-01-02T03:04:05Z", ` + rest + `}`
}

func (d *deployments) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) {
		var events []string
		for k, change := range d.changes {
			events = append(events, fmt.Sprintf(`{"type": "CHANGE", "cursor": "c%d", "service": %s}`, k, changed(change)))
		}
		stream(w, r, "serviceChanges", events)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(w, `{"data": {"deployService": {"service": %s}}}`, changed(`"status": "DEPLOYING", "health": "UNKNOWN"`))
}

// stream answers the subscriptions of a connection that have this field with events.
func stream(w http.ResponseWriter, r *http.Request, field string, events []string) {
	upgrader := websocket.Upgrader{Subprotocols: []string{"graphql-transport-ws"}}
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return // the command has ended during the handshake of a watch that it no longer needs
	}
	defer conn.Close()
	for {
		var m struct {
			ID, Type string
			Payload  struct{ Query string }
		}
		if conn.ReadJSON(&m) != nil {
			return
		}
		switch {
		case m.Type == "connection_init":
			_ = conn.WriteJSON(map[string]string{"type": "connection_ack"})
		case m.Type == "subscribe" && strings.Contains(m.Payload.Query, field+"("):
			for _, event := range events {
				data := json.RawMessage(fmt.Sprintf(`{"data": {%q: %s}}`, field, event))
				_ = conn.WriteJSON(map[string]any{"id": m.ID, "type": "next", "payload": data})
			}
			if strings.Contains(field, "Logs") {
				_ = conn.WriteJSON(map[string]string{"id": m.ID, "type": "complete"})
			}
		}
	}
}

func TestDeploy_WaitsUntilAServiceHasStarted(t *testing.T) {
	const (
		runs      = `"status": "RUNNING", "health": "HEALTHY"`
		crashed   = `"status": "RESTARTING", "health": "UNHEALTHY", "statusReason": "killed by signal 11"`
		runsAgain = `"status": "RUNNING", "health": "HEALTHY", "restarts": 1`
		failed    = `"status": "FAILED", "health": "UNHEALTHY", "statusReason": "killed by signal 11"`
		checked   = `"checks": [{"name": "up", "kind": "TCP", "port": 80}], ` + runs
	)
	for name, c := range map[string]struct {
		changes []string
		code    int
		says    string
	}{
		"it keeps running":                 {[]string{runs}, exit.OK, ""},
		"it crashes at once":               {[]string{runs, failed}, exit.Wait, "svc-1 is FAILED instead of HEALTHY: killed by signal 11"},
		"it crashes, also when restarted":  {[]string{runs, crashed, runsAgain, failed}, exit.Wait, "killed by signal 11"},
		"it crashes, and the restart runs": {[]string{runs, crashed, runsAgain}, exit.OK, ""},
		"its restart was not observed":     {[]string{runs, runsAgain, failed}, exit.Wait, "killed by signal 11"},
		"it passes its check":              {[]string{checked, failed}, exit.OK, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := httptest.NewServer(&deployments{c.changes})
			defer s.Close()
			env := map[string]string{"MUSTER_SERVER": s.URL, "MUSTER_KEY": someKey}
			code, out, said := run(env, "service", "deploy", "web", "--instance", "i-7", "--wait", "--wait-timeout", "1m", "--", "web")
			if code != c.code || !strings.Contains(said, c.says) || !strings.Contains(out, "svc-1") {
				t.Errorf("it ended with %d and said %q, want %d and %q; it printed %q", code, said, c.code, c.says, out)
			}
		})
	}
}

func TestDeploy_SaysWhyItWaits(t *testing.T) {
	const reason = "its node port is not available: 192.0.2.9 is not an IPv4 address of this node; add it to the node"
	unhealthy := `"status": "RUNNING", "health": "UNHEALTHY", "severity": "CRITICAL", "reason": "` + reason + `"`
	deploy := func(t *testing.T, timeout string, changes ...string) (code int, shown string) {
		s := httptest.NewServer(&deployments{changes})
		defer s.Close()
		env := map[string]string{"MUSTER_SERVER": s.URL, "MUSTER_KEY": someKey}
		screen, read := terminal(t, 80)
		args := []string{"service", "deploy", "web", "--instance", "i-7", "--wait", "--wait-timeout", timeout, "--", "web"}
		code = cli.Main(t.Context(), args, cli.Std{
			Program: "muster", In: strings.NewReader(""), Out: io.Discard, Err: screen,
			LookupEnv: func(name string) (string, bool) { value, ok := env[name]; return value, ok },
		})
		return code, read()
	}
	t.Run("once and in full on a narrow terminal", func(t *testing.T) {
		code, shown := deploy(t, "1m", unhealthy, unhealthy, `"status": "RUNNING", "health": "HEALTHY"`)
		if code != exit.OK || strings.Count(shown, reason+"\n") != 1 {
			t.Errorf("it ended with %d and showed %q", code, shown)
		}
	})
	t.Run("when the time is up", func(t *testing.T) {
		code, shown := deploy(t, "3s", unhealthy)
		if code != exit.Wait || !strings.Contains(shown, "instead of HEALTHY: "+reason+"; the operation continues") {
			t.Errorf("it ended with %d and showed %q", code, shown)
		}
	})
}
