package e2e_test

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/testcert"
	"github.com/muster-cloud/muster/internal/test/testproc"
)

// ingressSite has a light host and one with systemd, which both answer for the app prod/web.
type ingressSite struct {
	*appSite
	roots   *x509.CertPool
	version int
}

// TestIngress_KeepsServing has an app without a drain time that exits at its stop signal, so only the ingress and the
// agents keep requests from failing.
func TestIngress_KeepsServing(t *testing.T) {
	s := &ingressSite{appSite: &appSite{newHostServerFor(t, 1)}}
	s.heavy = &heavyNode{newNode(t)}
	s.startLight()
	s.heavy.start(t, s.hosts)
	s.joined()
	s.deployNext("--upload", buildWorkload(t, "socketapp"), "--port", "8080", "--replicas", "2", "--host", ingressHost,
		"--check", "kind=tcp interval=1s", "--stable-for", "1s", "--drain-for", "0s", "--host", "own.internal,allow-http")
	state, err := s.api.Ingress(t.Context())
	check(t, err)
	s.roots = testcert.Pool(state.InternalRoot)
	s.awaitAnswer(1)
	s.awaitAnswer(heavyHost)
	s.mustCLI("exec", "prod/web", "--", "wget", "-qO-", "http://own.internal/") // no resolver leads to the ingress

	s.withoutFailures("rollouts", func() {
		for range load.Size(1, 5) {
			s.deployNext()
		}
	})
	s.withoutFailures("an upgrade", s.upgradeAgents)
	if load.IsFull() {
		s.rebootWithoutServer()
	}
	s.loseHost()
	s.withoutFailures("a drain", func() {
		s.mustCLI("node", "drain", "heavy")
		until(t, "the replicas have moved", func() bool { return s.heavy.Run(t, "ls", "/var/tmp/agent/machines") == "" })
	})
	s.withoutFailures("a single replica with a volume", func() {
		for range load.Size(2, 4) {
			s.deployNext("--replicas", "1", "--volume", "data:/data")
		}
	})
	s.rebootWithoutServer()
	s.mustCLI("node", "remove", "heavy")
	until(t, "a removed node has no keys", func() bool { return !strings.Contains(s.heavy.Run(t, "ls", "/var/tmp/agent"), "ingress") })
}

func (s *ingressSite) deployNext(args ...string) {
	s.version++
	s.deploy(append(args, "--env", fmt.Sprint("VERSION=", s.version))...)
}

func (s *ingressSite) awaitAnswer(k int) {
	s.t.Helper()
	c := s.caller(k, true)
	defer c.CloseIdleConnections()
	until(s.t, fmt.Sprint("host ", k, " answers"), func() bool { _, err := c.post("0s"); return err == nil })
}

func (s *ingressSite) withoutFailures(what string, change func()) {
	l := s.startLoad(1, heavyHost)
	l.sees(fmt.Sprint(s.version, " web-1"))
	change()
	l.sees(fmt.Sprint(s.version, " web-1"))
	l.end(what)
}

func (s *ingressSite) upgradeAgents() {
	for _, n := range []losable{s.light[0], s.heavy} {
		count := func() int {
			return len(slices.DeleteFunc(n.processes(), func(pid int) bool {
				p, _ := testproc.Read(pid)
				return !strings.Contains(p.Command, "\x00shim\x00ingress\x00")
			}))
		}
		socket, err := s.caller(n.number(), false).openSocket()
		check(s.t, err)
		n.upgrade(s.t)
		s.await(n, 2)
		until(s.t, "a second ingress runs", func() bool { return count() == 2 })
		_, err = askSocketapp(socket)
		check(s.t, err)
		check(s.t, socket.Close())
		until(s.t, "the first ingress ends", func() bool { return count() == 1 })
	}
}

// loseHost makes the light host fall silent. The other ingress has to notice that by itself.
func (s *ingressSite) loseHost() {
	t, light := s.t, s.light[0]
	if nodes := s.runs(s.version, 2); nodes[0] == nodes[1] {
		t.Fatal("both replicas are on", nodes[0])
	}
	l := s.startLoad(heavyHost)
	both := []string{fmt.Sprint(s.version, " web-1"), fmt.Sprint(s.version, " web-2")}
	l.sees(both...)
	mend := s.cut(light)
	leftOut := time.After(load.Size(6*time.Second, 2*time.Second))
	if load.IsFull() {
		mend = s.powerOff(light)
	}
	<-leftOut
	later := s.startLoad(heavyHost)
	until(t, "requests pass", func() bool { return later.count() > load.Size(10, 500) })
	later.end("after the loss of a host")
	l.cancel()
	mend() // the requests that were under way still wait for the host
	l.all.Wait()
	t.Logf("at the loss of a host: %d of %d requests failed: %q", len(l.failed), l.sent, l.failed)
	if callers := 5; len(l.failed) > callers {
		t.Error("more requests have failed than were under way")
	}
	l = s.startLoad(heavyHost)
	l.sees(both...)
	l.end("at its return")
	s.runs(s.version, 2)
	s.awaitAnswer(1)
}

func (s *ingressSite) rebootWithoutServer() {
	t, y := s.t, s.heavy
	incarnation := s.await(y, 1).Incarnation
	settings := y.Run(t, "cat", "/etc/default/muster-agent")
	killProcess(s.server)
	s.awaitAnswer(heavyHost)
	command(t, "ip", "-n", s.net.id, "link", "del", port(heavyHost))
	y.Reboot(t, false)
	y.install(t)
	command(t, "ip", "-n", s.net.id, "link", "add", port(heavyHost), "type", "veth", "peer", "name", "eth0", "netns", fmt.Sprint(y.PID()))
	command(t, "ip", "-n", s.net.id, "link", "set", port(heavyHost), "master", "switch", "up")
	y.Run(t, "sh", "-ec", `ip link set eth0 up; ip addr add $0/24 dev eth0
echo "$1" >/etc/default/muster-agent; systemctl start muster-agent`, addressOf(heavyHost), settings+"MUSTER_START_OFFLINE_AFTER=1s")
	s.awaitAnswer(heavyHost)

	s.server = s.net.command(hostServer, s.serverArgs...)
	s.server.Stdout, s.server.Stderr = s.log, s.log
	check(t, s.server.Start())
	s.afterClose = func() { killProcess(s.server) }
	s.await(y, incarnation+1)
}
