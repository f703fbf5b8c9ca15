package proxytest_test

import (
	"archive/tar"
	"bytes"
	"flag"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/ssetest"
)

var quiet = flag.Duration("quiet", 200*time.Millisecond, "length of the silence in TestQuietConnections")

// archive returns a tar file with size random bytes. The default limit of nginx is 1 MiB.
func archive(t *testing.T, size int64) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	must(t, w.WriteHeader(&tar.Header{Name: "usr/bin/app", Mode: 0o755, Size: size}))
	_, err := io.CopyN(w, rand.NewChaCha8([32]byte{}), size)
	must(t, err)
	must(t, w.Close())
	return &b
}

func TestCommands(t *testing.T) {
	t.Parallel()
	for _, proxy := range proxies() {
		for name, path := range map[string]string{"at the root": "", "below a path": "/tools/muster"} {
			t.Run(proxy+" "+name, func(t *testing.T) {
				t.Parallel()
				c := newCluster(t)
				u := c.behind(t, proxy, path)
				u.env["MUSTER_SERVER"], u.env["MUSTER_KEY"] = "", ""
				u.piped(strings.NewReader(c.key), 0, "login "+u.url+"/")
				for _, suffix := range []string{"", "/", "/graphql"} {
					contains(t, u.muster(0, "playground --server "+u.url+suffix), u.url+"/playground/#")
				}
				watch := u.start(nil, "watch")
				watch.await(t, "up to date")
				events := ssetest.Open(t, u.http, u.url+"/graphql", "subscription { healthChanges { type status } }",
					"Authorization", "Bearer "+c.key)
				events.Await("SYNCED")
				contains(t, u.muster(0, "instance launch --type NANO --wait -- idle"), "RUNNING")
				events.Await("RUNNING")
				events.Close()
				watch.await(t, "-> RUNNING")
				u.start(nil, "logs --follow i-1").await(t, "ready")
				contains(t, u.muster(42, "exec i-1 -- exit 42 hello"), "hello")
				u.piped(archive(t, 2<<20), 0, "image import large -")
				app := write(t, t.TempDir(), "app.tar", archive(t, 2<<20).String())
				contains(t, u.muster(0, "service deploy web --upload "+app+" --type NANO --wait -- idle"), "HEALTHY")
				u.muster(0, "backup create --images "+filepath.Join(t.TempDir(), "backup"))
				if audit := u.muster(0, "audit"); strings.Contains(audit, "authenticate") {
					t.Errorf("a probe counted as a failed attempt:\n%s", audit)
				}
				importWithHTTP2(t, c, u)
			})
		}
	}
}

// importWithHTTP2 offers HTTP/2, as commands do when the system trusts the proxy's certificate.
func importWithHTTP2(t *testing.T, c *cluster, u *user) {
	api, err := client.New(client.Options{
		URL: u.url, Key: c.key, Timeout: patience, Transport: u.http.Transport.(*http.Transport),
	})
	must(t, err)
	_, err = api.ImportImage(t.Context(), "second", "", archive(t, 2<<20))
	must(t, err)
	_, err = api.Image(t.Context(), "second")
	must(t, err)
}

func TestQuietConnections(t *testing.T) {
	t.Parallel()
	for _, proxy := range proxies() {
		t.Run(proxy, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.host.Program("pause", func(p *drivertest.Process) int {
				select {
				case <-time.After(*quiet):
					return 42
				case <-p.Killed:
					return 1
				}
			})
			u := c.behind(t, proxy, "/muster")
			u.muster(0, "instance launch --type NANO --wait -- idle")
			u.start(nil, "logs --follow i-1").await(t, "ready")
			watch := u.start(nil, "watch")
			watch.await(t, "up to date")
			image := archive(t, 2<<20)
			pause, resume := io.Pipe()
			defer resume.Close()
			upload := u.start(io.MultiReader(io.LimitReader(image, 1<<20), pause, image), "image import paused -")

			u.muster(42, "exec i-1 -- pause")

			must(t, resume.Close())
			upload.await(t, "paused")
			contains(t, u.muster(0, "image list"), "paused")
			u.muster(0, "instance stop i-1")
			watch.await(t, "STOPPED")
			if strings.Contains(watch.String(), "reconnect") {
				t.Errorf("the watch was interrupted:\n%s", watch)
			}
		})
	}
}

func TestContextKeepsItsKeyToItsPath(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	u := c.behind(t, "nginx", "/muster", location, "location /other/ { proxy_pass http://127.0.0.1:9000/; }"+location)
	u.env["MUSTER_SERVER"], u.env["MUSTER_KEY"] = "", ""
	u.piped(strings.NewReader(c.key), 0, "login "+u.url+"/playground/")
	u.muster(0, "whoami --server "+u.url)
	contains(t, u.muster(1, "whoami --server "+strings.Replace(u.url, "/muster", "/other", 1)), "none was found")
	contains(t, u.muster(0, "token create"), "cannot join through the proxy")
}

func TestPathOfTheAPIBehindAGatewayForPOST(t *testing.T) {
	t.Parallel()
	u := newCluster(t).behind(t, "nginx", "/api",
		location, "location = /api { limit_except POST { deny all; }", "9000/;", "9000/graphql;")
	contains(t, u.muster(0, "node list"), "n1")
}

func TestPathOfTheAPIAlone(t *testing.T) {
	t.Parallel()
	u := newCluster(t).behind(t, "nginx", "/api", location, "location = /api {", "9000/;", "9000/graphql;")
	contains(t, u.muster(0, "node list"), "n1")
	u.start(nil, "watch").await(t, "up to date")
}
