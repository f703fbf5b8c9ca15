package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestApps_SeveralPorts rolls out an app with TCP and UDP on one number, a second port, a range, a free port and
// a port on the loopback. Then a release fails that names a port on which nothing listens.
func TestApps_SeveralPorts(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 1)
	s.first("--drain-for", "1s", "--before-deploy", "true", "-p", "53:8080", "-p", "53:8080/udp", "-p", "80:8080",
		"-p", "7000-7099:8000-8099", "-p", "any:8080", "-p", "127.0.0.1:81:8080")
	host := addressOf(1)
	sender, err := s.net.dial(t.Context(), hostServer, "udp", host+":53") // one flow, which has to move
	check(t, err)
	defer sender.Close()
	awaitDatagram := func(want string) {
		until(t, "a datagram is answered by "+want, func() bool {
			answer := make([]byte, 100)
			_ = sender.SetDeadline(time.Now().Add(time.Second))
			_, _ = sender.Write([]byte("?"))
			n, _ := sender.Read(answer)
			return strings.TrimSpace(string(answer[:n])) == want
		})
	}
	awaitDatagram("1 web-1")
	load := s.load("http://"+host+":53/", "http://"+host+":80/", "http://"+host+":7080/")
	load.sees("1 web-1")
	s.deploy("--env", "VERSION=2")
	awaitDatagram("2 web-1")
	s.light[0].killed(t)
	s.runs(2, 1)
	load.sees("2 web-1")
	load.end("through several ports")

	for port, open := range map[string]bool{"30000": false, "30001": true, "81": false} {
		conn, err := s.net.dial(t.Context(), hostServer, "tcp", host+":"+port)
		if err == nil {
			_ = conn.Close()
		}
		if open != (err == nil) {
			t.Errorf("port %s from another host: %v", port, err)
		}
	}
	check(t, s.light[0].on("curl", "-fm30", "--noproxy", "*", "127.0.0.1:81").Run())
	says(t, s.mustCLI("app", "show", "prod/web"), "53:8080, 53:8080/udp, 80:8080, 7000-7099:8000-8099, any:8080")
	says(t, s.mustCLI("service", "show", "web-1"), "30001:8080, 127.0.0.1:81:8080")

	s.mustCLI("deploy", "prod/web", "--port", "9", "--reset", "check,before-deploy")
	until(t, "why names the way out", func() bool {
		why, _ := s.cli("why", "prod/web")
		return strings.Contains(why, "--port none")
	})
}
