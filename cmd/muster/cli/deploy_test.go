package cli_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// sent runs one command line against a server that answers nothing useful, and returns the
// input that it was sent.
func sent(t *testing.T, env map[string]string, stdin string, args ...string) (input map[string]any, said string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			Variables struct{ Input map[string]any }
		}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		input = body.Variables.Input
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"errors": [{"message": "it was sent", "extensions": {"code": "CONFLICT"}}]}`))
	}))
	defer s.Close()
	all := map[string]string{"MUSTER_SERVER": s.URL, "MUSTER_KEY": someKey}
	maps.Copy(all, env)
	var stdout, stderr strings.Builder
	code := cli.Main(t.Context(), args, cli.Std{
		Program: "muster", In: strings.NewReader(stdin), Out: &stdout, Err: &stderr,
		LookupEnv: func(name string) (string, bool) { v, ok := all[name]; return v, ok },
	})
	if input != nil && code != exit.Conflict || input == nil && code != exit.Usage {
		t.Errorf("it ended with %d: %s", code, stderr.String())
	}
	delete(input, "requestId")
	return input, stderr.String()
}

func TestDeploy_SendsWhatTheFlagsSay(t *testing.T) {
	type m = map[string]any
	for name, c := range map[string]struct {
		args  string // separated by |
		env   map[string]string
		stdin string
		want  string // JSON
	}{
		"an instance that is launched": {
			args: "web|--type|nano|--image|debian|--node|n1|--selector|zone=a|--queue|--|httpd|-f",
			want: `{"name": "web", "type": "NANO", "image": "debian", "nodeId": "n1", "nodeSelector": {"zone": "a"}, "queue": true, "command": ["httpd", "-f"]}`,
		},
		"files, and how they run": {
			args: "web|--instance|i-1|--url|file:///srv/web.tar|--sha256|" + strings.Repeat("ab", 32) + "|--user|nobody:www|--dir|/srv|--port|80|--publish|any|--stable-for|5s",
			want: `{"name": "web", "instanceId": "i-1", "deployUrl": "file:///srv/web.tar", "sha256": "` + strings.Repeat("ab", 32) + `", "user": "nobody:www", "dir": "/srv", "port": 80, "publish": {"port": 0, "protocol": "TCP"}, "stableFor": "5s"}`,
		},
		"another port for UDP": {
			args: "dns|--instance|i-1|--port|53|--publish|30053/udp|--|dns",
			want: `{"name": "dns", "instanceId": "i-1", "port": 53, "publish": {"port": 30053, "protocol": "UDP"}, "command": ["dns"]}`,
		},
		"a port at all addresses": {
			args: "dns|--instance|i-1|--port|53|--publish|0.0.0.0:30053/udp|--|dns",
			want: `{"name": "dns", "instanceId": "i-1", "port": 53, "publish": {"port": 30053, "protocol": "UDP", "address": "0.0.0.0"}, "command": ["dns"]}`,
		},
		"a free port at an address": {
			args: "dns|--instance|i-1|--port|53|--publish|192.0.2.7:any|--|dns",
			want: `{"name": "dns", "instanceId": "i-1", "port": 53, "publish": {"port": 0, "protocol": "TCP", "address": "192.0.2.7"}, "command": ["dns"]}`,
		},
		"a free UDP port": {
			args: "dns|--instance|i-1|--port|53|--publish|any/UDP|--|dns",
			want: `{"name": "dns", "instanceId": "i-1", "port": 53, "publish": {"port": 0, "protocol": "UDP"}, "command": ["dns"]}`,
		},
		"a policy": {
			args: "web|--instance|i-1|--restart|on-failure|--restart-attempts|-1|--restart-window|1m|--|x",
			want: `{"name": "web", "instanceId": "i-1", "restart": {"when": "ON_FAILURE", "attempts": -1, "window": "1m0s"}, "command": ["x"]}`,
		},
		"checks": {
			args: `web|--instance|i-1|--port|80|--check|kind=http path=/healthz interval=5s,tls, skip-verify=true body="all, well" status=200|--check|name=disk,kind=EXEC,command="check_disk -w '10 %' /",initialDelay=3s,fail-after=3,passAfter=2,tries=2,pause=1s,timeout=2s|--check|kind=ttl|--check|name=port,kind=tcp,port=81|--|x`,
			want: `{"name": "web", "instanceId": "i-1", "port": 80, "command": ["x"], "checks": [
				{"name": "http", "kind": "HTTP", "path": "/healthz", "interval": "5s", "tls": true, "skipVerify": true, "body": "all, well", "status": 200},
				{"name": "disk", "kind": "EXEC", "command": ["check_disk", "-w", "10 %", "/"], "initialDelay": "3s", "failAfter": 3, "passAfter": 2, "tries": 2, "pause": "1s", "timeout": "2s"},
				{"name": "ttl", "kind": "TTL"},
				{"name": "port", "kind": "TCP", "port": 81}]}`,
		},
		"entries": {
			args: `web|--instance|i-1|--port|80|--register|cluster=main,protocol=http,priority=10,ttl=30s,annotation.zone=a,annotation.note="x, y"|--register|cluster=main protocol=tcp service=web-tcp address=192.0.2.1 port=8080 ttl=never|--|x`,
			want: `{"name": "web", "instanceId": "i-1", "port": 80, "command": ["x"], "registerWhenStable": [
				{"cluster": "main", "protocol": "http", "priority": 10, "ttl": "30s", "annotations": {"zone": "a", "note": "x, y"}},
				{"cluster": "main", "protocol": "tcp", "service": "web-tcp", "address": "192.0.2.1", "port": 8080, "ttl": "-1ns"}]}`,
		},
		"an environment": {
			args: "web|--instance|i-1|--env-file|ENVFILE|-e|A=1,2|--env|SECRET|--|x", env: map[string]string{"SECRET": "of mine", "FROM_FILE": "of mine too"},
			want: `{"name": "web", "instanceId": "i-1", "command": ["x"], "env": {"A": "1,2", "SECRET": "of mine", "FROM_FILE": "of mine too", "B": " as it = is \"", "EMPTY": ""}}`,
		},
		"a file, and flags that count more": {
			args: "-f|-|--port|81|--check|kind=tcp|-e|A=3|other|--restart|always",
			stdin: `
name: web
type: micro
user: 0100
dir: "/srv"
command: [./web, -v, 1.50, "x y", 'z']
deployUrl: https://example.org/web.tar
port: 80
publish: {port: 30080}
stableFor: 1m
env: {A: 1, B: 1.50, C: "x", D: yes, E: 007}
checks:
- {name: web, kind: http, path: /healthz, interval: 5s}
restart: {when: on-failure, backoff: 2s}
registerWhenStable:
- cluster: main
  protocol: http
  ttl: 30s
  annotations: {version: 1.10}
`,
			want: `{"name": "other", "type": "MICRO", "user": "0100", "dir": "/srv", "command": ["./web", "-v", "1.50", "x y", "z"], "deployUrl": "https://example.org/web.tar", "port": 81, "publish": {"port": 30080, "protocol": "TCP"}, "stableFor": "1m0s",
				"env": {"A": "3", "B": "1.50", "C": "x", "D": "yes", "E": "007"},
				"checks": [{"name": "web", "kind": "HTTP", "path": "/healthz", "interval": "5s"}, {"name": "tcp", "kind": "TCP"}],
				"restart": {"when": "ALWAYS", "backoff": "2s"},
				"registerWhenStable": [{"cluster": "main", "protocol": "http", "ttl": "30s", "annotations": {"version": "1.10"}}]}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "env")
			if err := os.WriteFile(file, []byte("# of mine\n\nA=0\r\nB= as it = is \"\nFROM_FILE\nEMPTY=\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			args := append([]string{"service", "deploy"}, strings.Split(strings.ReplaceAll(c.args, "ENVFILE", file), "|")...)
			got, said := sent(t, c.env, c.stdin, args...)
			var want m
			if err := json.Unmarshal([]byte(c.want), &want); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("it said %q and sent (-want +got):\n%s", said, diff)
			}
		})
	}
}

func TestServiceRegister_SendsWhatTheFlagsSay(t *testing.T) {
	got, said := sent(t, nil, "", "service", "register", "db", "--instance", "i-1", "--port", "5432", "--check", "kind=tcp,interval=5s", "--register", "cluster=main,protocol=pg")
	want := map[string]any{
		"name": "db", "instanceId": "i-1", "port": 5432.0, "publish": nil, "stableFor": "0s",
		"checks":             []any{map[string]any{"name": "tcp", "kind": "TCP", "interval": "5s"}},
		"registerWhenStable": []any{map[string]any{"cluster": "main", "protocol": "pg"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("it said %q and sent (-want +got):\n%s", said, diff)
	}
}

func TestDeploy_RefusesWhatCannotBe(t *testing.T) {
	const on = "web|--instance|i-1|"
	for name, c := range map[string]struct{ args, stdin, want string }{
		"nowhere":                      {"web|--|x", "", "--instance or --type is missing; name an existing instance, or the type of one to launch"},
		"in two places":                {"web|--instance|i-1|--type|nano|--|x", "", "an existing instance cannot be changed; remove --type, or deploy into a new instance"},
		"no name":                      {"--instance|i-1|--|x", "", "NAME: it is empty"},
		"a long name":                  {strings.Repeat("x", 300) + "|--instance|i-1|--|x", "", "NAME: it has 300 bytes, at most 63 are allowed"},
		"nothing to run":               {"web|--instance|i-1", "", "COMMAND: there is neither a command nor a --url; say what to run"},
		"a command without --":         {"web|httpd|--instance|i-1", "", `unexpected argument "httpd" after the name "web"; put the command after --`},
		"no size":                      {"web|--type|huge|--|x", "", `--type: "HUGE" is not an instance type; use NANO, MICRO, SMALL, MEDIUM or LARGE`},
		"a checksum of nothing":        {on + "--sha256|aa|--|x", "", "--sha256: it is the checksum of what --url names; give that too"},
		"no checksum":                  {on + "--url|http://h/x|--sha256|aa", "", "--sha256: \"aa\" is not a SHA-256 checksum; give 64 hex digits, as sha256sum prints them"},
		"no URL":                       {on + "--url|ftp://h/x", "", `--url: "ftp://h/x" is neither http, https nor file`},
		"a password in the URL":        {on + "--url|http://u:p@h/x", "", "--url: it has a password in it"},
		"no port":                      {on + "--port|99999|--|x", "", "--port: 99999 is not between 1 and 65535"},
		"published without a port":     {on + "--publish|any|--|x", "", "--publish: there is no port to forward to; give the service's own as --port"},
		"no address to publish at":     {on + "--port|80|--publish|web:80|--|x", "", `--publish "web:80": "web": it is not an IPv4 address`},
		"no port to publish":           {on + "--port|80|--publish|web|--|x", "", `--publish "web": "web" is not a port; use 1 to 65535, or any for a free one`},
		"no protocol":                  {on + "--port|80|--publish|80/icmp|--|x", "", `--publish "80/icmp": the protocol "icmp" is not supported; use tcp or udp`},
		"no check":                     {on + "--check||--|x", "", "--check is empty; use KEY=VALUE with the keys kind, name, interval"},
		"a check of no kind":           {on + "--check|path=/x|--|x", "", `--check "path=/x": kind is missing; use kind=http, tcp, grpc, dns, ping, exec, healthcheck or ttl`},
		"a check of a kind that isn't": {on + "--check|kind=icmp|--|x", "", `--check "kind=icmp": kind: "icmp" is not supported; use http, tcp, grpc, dns, ping, exec, healthcheck or ttl`},
		"a check with another key":     {on + "--check|kind=tcp port=1 speed=3|--|x", "", `unknown key "speed"; use kind, name,`},
		"a check with a key twice":     {on + "--check|kind=tcp port=1 port=2|--|x", "", "port is given twice; use one of them"},
		"a check every 0 s":            {on + "--check|kind=tcp port=1 interval=0|--|x", "", `interval: "0" is not a time above 0s; use for example 5s or 1m30s`},
		"a check too often":            {on + "--check|kind=tcp port=1 interval=10ms|--|x", "", "--check interval: 10ms is not between 1s and 24h0m0s"},
		"a check with an open quote":   {on + `--check|kind=exec command="x|--|x`, "", "a quote \" is not closed; close it"},
		"a check without a value":      {on + "--check|kind=http path|--|x", "", "path: the value is missing"},
		"a check without a port":       {on + "--check|kind=tcp|--|x", "", "--check port: neither the check tcp nor its service has a port; set a port on either"},
		"two checks of a name":         {on + "--port|1|--check|kind=tcp|--check|kind=tcp|--|x", "", "--check name: two checks are called tcp; give each its own name"},
		"an entry without a cluster":   {on + "--register|protocol=http|--|x", "", "cluster or protocol is missing; write for example cluster=main,protocol=http"},
		"an entry of a bad name":       {on + "--register|cluster=9,protocol=http|--|x", "", "--register cluster: \"9\" is not a valid name for the discovery feed"},
		"a policy that isn't":          {on + "--restart|sometimes|--|x", "", `--restart "sometimes" is not supported; use always, on-failure or never`},
		"no attempts":                  {on + "--restart-attempts|0|--|x", "", "--restart-attempts cannot be 0; use --restart never for no restarts, or -1 for no limit"},
		"a window of nothing":          {on + "--restart-window|0s|--|x", "", "--restart-window 0s has to be above 0s; use for example 10m"},
		"a variable of nobody's":       {on + "-e|NOBODY|--|x", "", `--env "NOBODY": the variable NOBODY is not set in this shell; set it, or give KEY=VALUE`},
		"a variable without a name":    {on + "-e|=secret|--|x", "", `--env "": it is not KEY=VALUE`},
		"a variable with NUL":          {"-f|-", "name: web\ntype: nano\ncommand: [x]\nenv: {A: \"x\\0y\"}\n", "env"},
		"a file that isn't there":      {on + "--env-file|/nowhere|--|x", "", "--env-file: open /nowhere: no such file or directory"},
		"no file":                      {"-f|/nowhere", "", "--file: open /nowhere: no such file or directory"},
		"an empty file":                {"-f|-", "", "--file - is empty; write for example name: web"},
		"an unknown key":               {"-f|-", "name: web\nprot: 80\n", `--file -: line 2: unknown key "prot"; did you mean port?`},
		"an unknown key of a check":    {"-f|-", "checks:\n- {name: web, intrval: 5s}\n", `line 2: checks[0]: unknown key "intrval"`},
		"a missing upload":             {"-f|-", "upload: hunter2\n", "line 1: upload: no such file or directory; name"},
		"a key twice":                  {"-f|-", "name: web\nname: x\n", `line 2: name: the key is already defined`},
		"a number that is none":        {"-f|-", "port: eighty\n", "line 1: port: use a whole number such as 8080"},
		"a time that is none":          {"-f|-", "stableFor: soon\n", `line 1: stableFor: use a time such as 30s`},
		"two documents":                {"-f|-", "name: a\n---\nname: b\n", "has more than one document; use one file for each"},
		"an interval of 0":             {"-f|-", "checks:\n- {name: a, kind: ttl, interval: 0s}\n", `line 2: checks[0].interval: zero is not allowed`},
		"a list for a map":             {"-f|-", "env: [a, b]\n", "use one KEY: VALUE per line"},
		"a variable without a value":   {"-f|-", "env: {A: }\n", `env.A: the value is missing; use "" for an empty value`},
		"an alias":                     {"-f|-", "env: &a {A: *a}\n", "line 1: anchors and aliases are not supported; write the value out"},
		"a map for a text":             {"-f|-", "name: {a: b}\n", "is not a text; quote it"},
		"no YAML":                      {"-f|-", "a: [", "--file -: "},
		"a file of nothing to run":     {"-f|-", "name: web\ntype: nano\n", "command: there is neither a command nor a deployUrl; say what to run"},
	} {
		t.Run(name, func(t *testing.T) {
			input, said := sent(t, nil, c.stdin, append([]string{"service", "deploy"}, strings.Split(c.args, "|")...)...)
			if input != nil || !strings.HasPrefix(said, "muster: ") || !strings.Contains(said, c.want) || strings.Count(said, "\n") != 1 {
				t.Errorf("it sent %v and said %q, want %q", input, said, c.want)
			}
			if strings.Contains(said, "secret") {
				t.Errorf("it repeats a value: %q", said)
			}
		})
	}
}

// anyServer takes everything and answers nothing.
func anyServer(f *testing.F) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"errors": [{"message": "it was sent", "extensions": {"code": "CONFLICT"}}]}`))
	}))
	f.Cleanup(s.Close)
	return s.URL
}

// sentOrRefused wants a command line to be refused with one line, or to reach the server.
func sentOrRefused(t *testing.T, url, stdin string, args ...string) {
	t.Helper()
	var said strings.Builder
	code := cli.Main(t.Context(), args, cli.Std{
		Program: "muster", In: strings.NewReader(stdin), Out: io.Discard, Err: &said,
		LookupEnv: func(name string) (string, bool) {
			v, ok := map[string]string{"MUSTER_SERVER": url, "MUSTER_KEY": someKey}[name]
			return v, ok
		},
	})
	if code != exit.Usage && code != exit.Conflict || strings.Count(said.String(), "\n") != 1 || len(said.String()) > 2000 {
		t.Errorf("it ended with %d and said %q", code, said.String())
	}
}

func FuzzDeploy_Clauses(f *testing.F) {
	for _, seed := range []string{
		"kind=http path=/healthz interval=5s", `kind=exec,command="a 'b c' \\d"`, "kind", "kind=", "=", ",", "'", `"`, `\`, "tls tls", "kind=ttl\x00", "cluster=a,protocol=b,annotation.x=y",
		"annotation.=", "ttl=never cluster=a protocol=b", "kind=tcp port=99999999999999999999",
	} {
		f.Add(seed)
	}
	url := anyServer(f)
	f.Fuzz(func(t *testing.T, text string) {
		sentOrRefused(t, url, "", "service", "deploy", "web", "--instance=i-1", "--port=80", "--check="+text, "--", "x")
		sentOrRefused(t, url, "", "service", "deploy", "web", "--instance=i-1", "--port=80", "--register="+text, "--", "x")
	})
}

func FuzzDeploy_File(f *testing.F) {
	for _, seed := range []string{
		"name: web\ntype: nano\ncommand: [x]\n", "env: {A: 1, B: |\n  x\n}", "env:\n  A: |\n    x\n", "env: &a {A: *a}", "checks: [{kind: http}]", "- a", "a: b: c", "publish:\n", "restart: {when: x}",
		"cpus: 1.5\nmemory: 3G\ndisk: 1e9\n", "volumes: [a:/b:ro, {name: c, path: /d}, ~, [x]]", "publish: any/udp",
		"env: {? [a]: b}", "env: {<<: {A: b}}", "name: !!binary aGk=\n", "{", "\t", "---\n---\n", "name: \"\\x00\"",
	} {
		f.Add(seed)
	}
	url := anyServer(f)
	f.Fuzz(func(t *testing.T, text string) {
		sentOrRefused(t, url, text, "service", "deploy", "--file=-")
		sentOrRefused(t, url, text, "service", "register", "--file=-")
		sentOrRefused(t, url, text, "instance", "launch", "--file=-")
	})
}

func TestDeploy_ListsOnlyNamedSettingsForReset(t *testing.T) {
	code, _, said := answers(t, nil, "deploy", "web", "--reset", "size")
	if code != exit.Usage || !strings.Contains(said, "is not a setting; use add-host, ") {
		t.Errorf("it ended with %d and said %q", code, said)
	}
}
