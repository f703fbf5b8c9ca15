package e2e_test

import (
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestExternal_APublishedRedirectOutlastsTheUpgrade(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s, data := &bareServer{t: t}, t.TempDir()
	serve := func(program string) (stop func()) {
		stop = s.background(exec.Command(program, "server", "--data-dir", data, "--acme-directory", "none"))
		until(t, "the server is ready", func() bool { status, _ := fetchOnce(bareURL + "/readyz"); return status == http.StatusOK })
		return stop
	}
	var runs atomic.Int64
	serveAt(t, "127.1.0.1:8080", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/published" {
			runs.Add(1)
		}
		http.Redirect(w, r, "http://127.1.0.1/", http.StatusFound)
	})
	serveAt(t, "127.1.0.1:80", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })

	released := releasedProgram(t, eighthRelease)
	stop := serve(released)
	t.Setenv("MUSTER_SERVER", bareURL)
	t.Setenv("MUSTER_KEY", firstKey(t, data))
	register := []string{"service", "register", "--address", "127.1.0.1", "--port", "8080", "--wait"}
	command(t, released, append(register, "web", "--check", "kind=http,interval=1s,path=/published")...)
	command(t, released, append(register, "site", "--check", "kind=http,interval=1s", "--register", "none")...)
	until(t, "it is published", func() bool { return strings.Contains(s.muster("registration", "query"), "web") })
	revision := func() string {
		_, rest, _ := strings.Cut(s.muster("service", "show", "web"), "revision:")
		return strings.Fields(rest)[0]
	}
	before := revision()
	stop()

	serve("muster")
	goal := runs.Load() + 3
	until(t, "the new server checks it", func() bool { return runs.Load() >= goal })
	until(t, "the site fails", func() bool { return strings.Contains(s.muster("service", "show", "site"), "502 Bad Gateway") })
	says(t, s.muster("registration", "query"), "web")
	says(t, s.muster("why", "web"), "--register none")
	if after := revision(); after != before {
		t.Errorf("the published service has changed from revision %s to %s", before, after)
	}

	header := "Authorization: Bearer " + firstKey(t, data)
	says(t, command(t, "curl", "-fsS", "-H", header, bareURL+"/metrics"),
		`muster_check_duration_seconds{address="127.1.0.1:8080",check="http",service="web"}`)
}
