package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/muster-cloud/muster"
)

// answers runs one command line against a server that answers each operation by its name.
func answers(t *testing.T, data map[string]string, args ...string) (code int, out, said string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			OperationName string
			Variables     map[string]any
		}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		answer, ok := data[body.OperationName+" "+fmt.Sprint(body.Variables["since"])]
		if !ok {
			answer, ok = data[body.OperationName]
		}
		if !ok {
			t.Errorf("it asked for %s %v", body.OperationName, body.Variables)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"data": %s}`, answer)
	}))
	defer s.Close()
	return run(map[string]string{"MUSTER_SERVER": s.URL, "MUSTER_KEY": someKey}, args...)
}

func change(cursor, status, reason string) string {
	return fmt.Sprintf(`{"cursor": %q, "node": {"kind": "SERVICE", "at": "2026-01-02T03:04:05Z", "status": %q, "reason": %q, "actor": "node a"}}`, cursor, status, reason)
}

func TestWhy_SaysWhereToLook(t *testing.T) {
	service := func(rest string) string {
		return `{"service": {"id": "svc-1", "name": "web", "instanceId": "i-7", "port": 80, "createdAt": "2026-01-02T03:04:05Z", ` + rest + `}}`
	}
	const failing = `"status": "RUNNING", "health": "UNHEALTHY", "checks": [{"name": "probe", "kind": "EXEC", "command": ["probe", "-x"]}],
		"checkResults": [{"name": "probe", "status": "CRITICAL", "at": "2026-01-02T03:04:05Z"}]`
	const noPort = `"unhealthyBecause": {"reason": "its node port is not available: no such address"}, `
	for name, c := range map[string]struct {
		service  string
		says     []string
		saysNone string
	}{
		"a command check":       {service(failing), []string{"muster logs svc-1\n", "muster exec svc-1 -- probe -x\n"}, "logs i-7"},
		"a check of what is":    {service(failing + `, "announced": true`), []string{"muster logs i-7\n", "muster exec svc-1 -- probe -x\n"}, "logs svc-1"},
		"a port of root's":      {service(`"status": "FAILED", "statusReason": "exited with status 1: bind: Permission denied"`), []string{"muster logs svc-1\n", "only root can listen on ports below 1024"}, "exec"},
		"no program to execute": {service(`"status": "FAILED", "statusReason": "could not start: execute \"./x\": permission denied"`), []string{"muster logs svc-1\n"}, "1024"},
		"no node port": {
			service(noPort + `"status": "RUNNING", "health": "UNHEALTHY"`),
			[]string{"because its node port is not available: no such address\n", "another --publish"},
			"muster logs",
		},
		"no node port, and a failing check": {
			service(noPort + failing),
			[]string{"because its node port is not available: no such address\n", "because its check probe"},
			"no reason",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, out, said := answers(t, map[string]string{
				"ServiceByID": c.service, "InstanceByID": `{"instance": {"id": "i-7", "status": "RUNNING"}}`, "ListNewestChanges": `{"changes": {"edges": [], "pageInfo": {}}}`,
			}, "why", "svc-1")
			for _, want := range c.says {
				if !strings.Contains(out, want) {
					t.Errorf("it lacks %q", want)
				}
			}
			if strings.Contains(out, c.saysNone) || t.Failed() {
				t.Errorf("it said %q and printed\n%s", said, out)
			}
		})
	}
}

func TestWhy_SaysWhatTheLogHasOfWhatIsGone(t *testing.T) {
	first := strings.Join([]string{change("c1", "RUNNING", "reported"), change("c2", "FAILED", "exited with\nstatus 9")}, ", ")
	code, out, said := answers(t, map[string]string{
		"ServiceByID":       `{"service": null}`,
		"ListChanges <nil>": `{"changes": {"edges": [` + first + `], "pageInfo": {"hasNextPage": true}}}`,
		"ListChanges c2":    `{"changes": {"edges": [` + change("c3", "REMOVED", "removal was requested") + `], "pageInfo": {}}}`,
	}, "why", "svc-1")
	for _, want := range []string{
		"svc-1 has been gone since ", "  because REMOVED: removal was requested, by node a\n", "  because FAILED before that: exited with\n          status 9\n",
		"its last changes, newest first:\n", "exited with·status 9\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("it lacks %q", want)
		}
	}
	if code != 0 || said != "" || strings.Index(out, "REMOVED") > strings.Index(out, "RUNNING") {
		t.Errorf("it ended with %d, said %q and printed\n%s", code, said, out)
	}
	code, out, said = answers(t, map[string]string{
		"ServiceByID": `{"service": null}`, "ListChanges": `{"changes": {"edges": [], "pageInfo": {}}}`,
	}, "why", "svc-2")
	if code != 3 || out != "" || !strings.HasPrefix(said, `muster: there is no service "svc-2"`) {
		t.Errorf("of what never was: it ended with %d, printed %q and said %q", code, out, said)
	}
}

func TestWhy_Instances(t *testing.T) {
	for name, c := range map[string]struct {
		instance string
		want     []string
	}{
		"it failed": {
			`"status": "FAILED", "desired": "RUNNING", "statusReason": "its init ended", "exitCode": 9, "output": "1\n2\n3\n4\n5\nlast \u001b[2J\n"`,
			[]string{"instance i-1 (web) is FAILED on a\n", "because its init ended\n", "because its process exited with status 9\n", "because its last output:\n          2\n", "          last ·[2J\n", "do:     read all of its output: muster logs i-1\n", "do:     start it again: muster instance start i-1\n"},
		},
		"it was stopped": {`"status": "STOPPED", "desired": "STOPPED", "statusReason": "a stop was requested"`, []string{"because a stop was requested\n", "do:     start it: muster instance start i-1\n"}},
		"it is lost":     {`"status": "LOST", "statusReason": "its node was pruned"`, []string{"because its node was pruned\n", "do:     wait for its node, which brings it back, or launch another one"}},
		"it is unknown":  {`"status": "UNKNOWN"`, []string{"do:     manage it: muster instance adopt i-1\n"}},
		"it runs":        {`"status": "RUNNING"`, []string{"because its process runs, and its node and services are healthy\n"}},
		"its node is not well": {
			`"status": "RUNNING", "unhealthyBecause": {"reason": "its node a is UNHEALTHY: no heartbeat for 31s"}`,
			[]string{
				"because its node a is UNHEALTHY: no heartbeat for 31s\n",
				"do:     check its node: muster why a\n",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, said := answers(t, map[string]string{
				"InstanceByID":      `{"instance": {"id": "i-1", "name": "web", "node": {"id": "a"}, ` + c.instance + `}}`,
				"ListServices":      `{"services": {"edges": [], "pageInfo": {}}}`,
				"NodeByID":          `{"node": {"id": "a", "conditions": []}}`,
				"ListNewestChanges": `{"instance": {"changes": []}}`,
			}, "why", "i-1")
			for _, want := range c.want {
				if !strings.Contains(out, want) {
					t.Errorf("it lacks %q", want)
				}
			}
			if code != 0 || said != "" || t.Failed() {
				t.Errorf("it ended with %d, said %q and printed\n%s", code, said, out)
			}
		})
	}
}

func TestWhy_NamesTheProblemsOfTheNode(t *testing.T) {
	const service = `{"service": {"id": "svc-1", "name": "web", "instanceId": "i-7", "node": {"id": "a"}, "createdAt": "2026-01-02T03:04:05Z", "status": "RUNNING", "health": "OK"}}`
	const node = `{"node": {"id": "a", "hostname": "a.example", "status": "HEALTHY", "schedulable": true, "conditions": [
		{"node": "a", "code": "DROPPED", "message": "packets are dropped", "fix": "nft x", "object": "", "since": "2026-01-02T03:04:05Z"},
		{"node": "a", "code": "SERVICE_FLAPPING", "message": "svc-3 flaps", "object": "svc-3", "since": "2026-01-02T03:04:05Z"},
		{"node": "a", "code": "CLOSED", "message": "30080 is closed", "object": "svc-1", "notice": true, "since": "2026-01-02T03:04:05Z"},
		{"node": "a", "code": "CLOSED", "message": "30081 is closed", "object": "svc-2", "notice": true, "since": "2026-01-02T03:04:05Z"}]}}`
	data := map[string]string{
		"ServiceByID": service, "NodeByID": node, "InstanceByID": `{"instance": {"id": "i-7", "status": "RUNNING", "node": {"id": "a"}}}`,
		"ListServices":      `{"services": {"edges": [], "pageInfo": {}}}`,
		"ListNewestChanges": `{"changes": {"edges": [], "pageInfo": {}}}`,
	}
	for _, c := range []struct {
		id   string
		says []string
		not  string
	}{
		{"svc-1", []string{"because node a: packets are dropped\n", "do:     run on a.example, as root: nft x\n", "because node a: 30080 is closed\n"}, "svc-3"},
		{"a", []string{"because its agent sends heartbeats, and it accepts new instances\n", "because node a: packets are dropped\n", "because node a: svc-3 flaps\n"}, "30080"},
		{"i-7", []string{"because its process runs, and its services are well\n", "because node a: packets are dropped\n"}, "its node and"},
	} {
		_, out, said := answers(t, data, "why", c.id)
		for _, want := range c.says {
			if !strings.Contains(out, want) {
				t.Errorf("of %s it lacks %q", c.id, want)
			}
		}
		if strings.Contains(out, c.not) || t.Failed() {
			t.Errorf("of %s it said %q and printed\n%s", c.id, said, out)
		}
	}
}

// The answer does not claim that a node accepts instances or sends heartbeats when it does not.
func TestWhy_SaysWhetherANodeGetsInstances(t *testing.T) {
	for _, code := range []string{muster.DiskFull, muster.DiskReadOnly, muster.CapacityExceeded} {
		_, out, said := answers(t, map[string]string{
			"NodeByID": `{"node": {"id": "a", "status": "HEALTHY", "schedulable": true, "lastSeen": "2026-01-02T03:04:05Z", "conditions": [
				{"node": "a", "code": "` + code + `", "message": "there is no room", "since": "2026-01-02T03:04:05Z"}]}}`,
			"ListNewestChanges": `{"changes": {"edges": [], "pageInfo": {}}}`,
		}, "why", "a")
		if !strings.Contains(out, "because its last heartbeat came ") || !strings.Contains(out, " ago, and it accepts no new instances\n") {
			t.Errorf("%s: it said %q and printed\n%s", code, said, out)
		}
	}
}
