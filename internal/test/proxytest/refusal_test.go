package proxytest_test

import (
	"testing"
)

// Lines of the documented configuration of nginx.
const (
	location    = "location /muster/ {"
	upgradeLine = "proxy_set_header Upgrade $http_upgrade;"
	hostLine    = "proxy_set_header Host $http_host;"
)

func TestSwallowedUpgradeIsNamed(t *testing.T) {
	t.Parallel()
	u := newCluster(t).behind(t, "nginx", "/muster", upgradeLine, "")
	u.muster(0, "instance launch --type NANO --wait -- idle")
	for line, code := range map[string]int{"watch": 6, "node list --watch": 6, "logs i-1": 6, "exec i-1 -- idle": 125} {
		contains(t, u.muster(code, line), "does not forward the WebSocket upgrade")
	}
}

func TestWaitNeedsNoWebSocket(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{"swallowed": "", "forbidden": "if ($http_upgrade) { return 403; }"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newCluster(t).behind(t, "nginx", "/muster", upgradeLine, line)
			contains(t, u.muster(0, "instance launch --type NANO --wait -- idle"), "RUNNING")
			contains(t, u.muster(0, "instance terminate i-1 --wait"), "TERMINATED")
			contains(t, u.muster(7, "instance launch --type NANO --wait -- /bin/nosuch"), "FAILED")
			contains(t, u.muster(7, "instance launch --type NANO --selector a=b --queue --wait --wait-timeout 300ms"),
				"still PENDING")
			contains(t, u.muster(0, "service deploy web --type NANO --wait -- idle"), "HEALTHY")
			u.muster(0, "service remove svc-1 --wait")
			u.muster(0, "node drain n1 --deadline 0s --wait")
		})
	}
}

func TestRefusalsOfAProxyAreExplained(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, tc := range []struct {
		name, line, replacement string
		code                    int
		want                    string
	}{
		{"redirect", hostLine, "return 302 /sign-in?state=secret;", 2, "/sign-in (302)"},
		{"web page", hostLine, "default_type text/html; return 200 '<html>';", 1, "answered with a web page"},
		{"password", hostLine, "auth_basic ops; auth_basic_user_file /dev/null;", 1, "forward Authorization"},
		{"access rule", hostLine, "deny all;", 1, "a proxy or firewall refused"},
		{"path not removed", "9000/;", "9000;", 2, "must remove that path"},
		{"unknown host", "$http_host", "other.example", 1, "--allowed-hosts"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			u := c.behind(t, "nginx", "/muster", tc.line, tc.replacement)
			for _, suffix := range []string{"", "/graphql"} {
				u.env["MUSTER_SERVER"] = u.url + suffix
				contains(t, u.muster(tc.code, "node list"), tc.want)
				contains(t, u.muster(tc.code, "watch"), tc.want)
				contains(t, u.muster(125, "exec i-1 -- idle"), tc.want)
				contains(t, u.piped(archive(t, 2<<20), tc.code, "image import large -"), tc.want)
			}
		})
	}
}

func TestLimitOfAProxyIsExplained(t *testing.T) {
	t.Parallel()
	u := newCluster(t).behind(t, "nginx", "/muster", "client_max_body_size 0;", "")
	contains(t, u.piped(archive(t, 16<<20), 1, "image import large -"), "client_max_body_size")
	app := write(t, t.TempDir(), "app.tar", archive(t, 16<<20).String())
	contains(t, u.muster(1, "service deploy web --type NANO --upload "+app+" -- idle"), "client_max_body_size")
}

func TestStoppedServerIsExplained(t *testing.T) {
	t.Parallel()
	for _, proxy := range proxies() {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			var edits []string
			if proxy == "HAProxy" { // its own retries take 3 s for each request
				edits = []string{"mode http", "mode http\nretries 0"}
			}
			u := c.behind(t, proxy, "/muster", edits...)
			must(t, c.server.Close())
			contains(t, u.muster(6, "node list"), "a proxy cannot reach the server")
		})
	}
}
