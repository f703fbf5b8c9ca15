package e2e_test

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestTraffic has an nginx that resolves web once and retries nothing, and one session of PostgreSQL, in a closed
// project on two hosts. Neither notices rollouts, reloads of the firewalls and upgrades of the agents.
func TestTraffic(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 2)
	s.mustCLI("image", "import", "postgres", postgresLayout(t))
	s.mustCLI("image", "import", "nginx", frontLayout(t))
	s.mustCLI("deploy", "prod/db", "--image", "postgres", "--stable-for", "1s", "--drain-for", "1s", "--wait")
	s.first("--replicas", "2", "--drain-for", load.Size(10*time.Second, model.DefaultDrainFor).String())
	s.mustCLI("deploy", "prod/front", "--image", "nginx", "--publish", "80", "--stable-for", "1s", "--drain-for", "1s",
		"--wait")
	front, db := s.firstInstance("prod/front"), s.addressOfApp("prod/db")
	query := openSession(t, front, db)
	backend := query("select pg_backend_pid()")
	requests := s.load("http://" + addressOf(s.hostOf(front.Node.ID).(*lightNode).k) + "/")

	var strangers []*client.Instance
	for _, l := range s.light {
		strangers = append(strangers, s.launch(l, model.Nano, model.Running, "exec sleep 3600"))
	}
	s.awaitReach(strangers, db+":5432", true)
	s.mustCLI("project", "close", "prod")
	s.awaitReach(strangers, db+":5432", false)

	rounds := load.Size(1, 20)
	for release := 2; release <= rounds+1; release++ {
		s.deploy("--env", fmt.Sprint("VERSION=", release))
		for _, l := range s.light {
			check(t, l.on("nft", "flush ruleset").Run())
			query("select 1")
			if release == 2+rounds/2 {
				l.upgrade(t)
				s.await(l, 2)
			}
		}
		requests.sees(fmt.Sprint(release, " web-1"), fmt.Sprint(release, " web-2"))
	}
	s.reloadWithoutAgents(func() {
		sent := requests.count()
		until(t, "more requests are sent", func() bool { return requests.count() > sent+20 })
		s.awaitReach(strangers, db+":5432", false)
		query("select 1")
	})
	s.mustCLI("project", "allow", "prod", "main")
	s.awaitReach(strangers, db+":5432", true)
	requests.end(fmt.Sprint(rounds, " rollouts and reloads"))
	if now := query("select pg_backend_pid()"); now != backend || s.replicas("prod/front")[0].Restarts != 0 {
		t.Errorf("nginx was restarted, or the session went from process %s to %s", backend, now)
	}
}

// reloadWithoutAgents calls meanwhile when the agents have stopped and the rules have been flushed.
func (s *appSite) reloadWithoutAgents(meanwhile func()) {
	for _, l := range s.light {
		incarnation := s.await(l, 1).Incarnation
		l.stop()
		defer s.await(l, incarnation+1)
		defer l.start(s.t, "muster")
		check(s.t, l.on("nft", "flush ruleset").Run())
	}
	meanwhile()
}

// frontLayout returns an OCI layout with the nginx of this machine, as a proxy for web.
func frontLayout(t *testing.T) string {
	const conf = `daemon off; master_process off; user root; pid /tmp/pid; events {}
http { access_log off; server { listen 80; location / { proxy_pass http://web:8080; proxy_next_upstream off; } } }`
	root := t.TempDir()
	copyInto(t, root, "/usr/sbin/nginx")
	command(t, "sh", "-ec", `cd "$0"; chmod 755 .; mkdir -p etc tmp var/lib/nginx
for dir in lib lib64; do test -e $dir || ln -s usr/$dir $dir; done
echo root:x:0:0::/:/bin/sh >etc/passwd; echo root:x:0: >etc/group`, root)
	check(t, os.WriteFile(filepath.Join(root, "nginx.conf"), []byte(conf), 0o644))
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{[]byte(command(t, "tar", "-C", root, "-cf", "-", "."))},
		Config: map[string]any{
			"Cmd":          []string{"/usr/sbin/nginx", "-e", "stderr", "-c", "/nginx.conf"},
			"ExposedPorts": map[string]any{"80/tcp": nil},
		},
	})
	return dir
}

func (s *appSite) firstInstance(app model.AppID) *client.Instance {
	i, err := s.api.Instance(s.t.Context(), model.InstanceID(s.replicas(app)[0].InstanceID))
	check(s.t, err)
	return i
}

// addressOfApp waits for the address. It uses a new client, because one that has met an older server omits the field.
func (s *appSite) addressOfApp(app model.AppID) string {
	key := firstKey(s.t, filepath.Join(s.dir, "server"))
	transport := s.net.transport(hostServer)
	api, err := client.New(client.Options{URL: "http://127.0.0.1:9000", Key: key, Transport: transport})
	check(s.t, err)
	defer api.Close()
	var o *client.App
	until(s.t, "the app has an address", func() bool {
		o, err = api.App(s.t.Context(), app)
		return err == nil && o.Address != ""
	})
	return o.Address
}

// openSession runs psql in the network of an instance. It returns a function for queries with one line as result.
func openSession(t *testing.T, from *client.Instance, host string) func(query string) string {
	psql := exec.CommandContext(t.Context(), "nsenter", "--net=/run/netns/"+from.Machine, "psql", "-XAtq",
		"user=postgres connect_timeout=60 tcp_user_timeout=60000 host="+host)
	in, err := psql.StdinPipe()
	check(t, err)
	out, err := psql.StdoutPipe()
	check(t, err)
	psql.Stderr = t.Output()
	check(t, psql.Start())
	t.Cleanup(func() { _ = psql.Wait() })
	lines := bufio.NewReader(out)
	return func(query string) string {
		t.Helper()
		fmt.Fprintln(in, query+";")
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("the session has ended: %v", err)
		}
		return strings.TrimSpace(line)
	}
}

// dialFrom connects from a network namespace.
func dialFrom(namespace, addr string, timeout time.Duration) (conn net.Conn, err error) {
	err = thread.Run(func() (err error) {
		if err = enter(namespace); err == nil {
			conn, err = net.DialTimeout("tcp", addr, timeout)
		}
		return err
	})
	return conn, err
}

func (h *hosts) awaitReach(callers []*client.Instance, addr string, want bool) {
	h.t.Helper()
	for _, i := range callers {
		until(h.t, fmt.Sprintf("%s reaches %s: %v", i.Name, addr, want), func() bool {
			conn, err := dialFrom(i.Machine, addr, time.Second)
			if err == nil {
				conn.Close()
			}
			return (err == nil) == want
		})
	}
}
