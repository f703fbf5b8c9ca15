package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// updates rolls new releases of three replicas out under load.
func (s *appSite) updates(what string, urls ...string) (release int) {
	s.t.Helper()
	updates, requests := appRounds()
	load, nodes := s.load(urls...), s.runs(1, 3)
	for release = 1; release <= updates || load.count() < requests; {
		release++
		s.deploy("--env", fmt.Sprint("VERSION=", release))
		if now := s.runs(release, 3); !slices.Equal(now, nodes) {
			s.t.Errorf("release %d runs on %v, and the first on %v", release, now, nodes)
		}
	}
	load.sees(fmt.Sprint(release, " web-1"), fmt.Sprint(release, " web-2"), fmt.Sprint(release, " web-3"))
	load.end(fmt.Sprint(release-1, " updates ", what))
	return release
}

// scalesDown adds replicas and removes them again under load.
func (s *appSite) scalesDown(what string, release int, urls ...string) {
	s.t.Helper()
	updates, requests := appRounds()
	load, round := s.load(urls...), 0
	for ; round < updates || load.count() < requests; round++ {
		s.mustCLI("app", "scale", "prod/web", "4", "--wait")
		load.sees(fmt.Sprint(release, " web-4"))
		s.mustCLI("app", "scale", "prod/web", "1", "--wait")
		s.runs(release, 1)
	}
	load.end(fmt.Sprint(round, " times from 4 replicas to 1 ", what))
}

// TestApps_BehindLoadBalancers updates and scales an app on three hosts. nginx and HAProxy follow the discovery feed, and
// retry nothing.
func TestApps_BehindLoadBalancers(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 3)
	s.first("--replicas", "3", "--publish", "any", "--drain-for", balancedDrain())
	if nodes := s.runs(1, 3); len(slices.Compact(nodes)) != 3 {
		t.Fatalf("the replicas run on %v", nodes)
	}
	p := proxiesOf(s.hosts)
	p.start()
	for _, one := range p.all {
		until(t, one.name+" answers", func() bool { _, err := p.ask(one.url); return err == nil })
	}
	release := s.updates("through nginx and HAProxy", p.nginx.url, p.haproxy.url)
	s.scalesDown("through nginx and HAProxy", release, p.nginx.url, p.haproxy.url)
}

// TestApps_FixedPort does the same on one host, whose port 80 the replicas share.
func TestApps_FixedPort(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 1)
	s.first("--replicas", "3", "--publish", "80", "--drain-for", "1s") // shorter than a slow request
	url := "http://" + addressOf(1) + "/"
	release := s.updates("through a fixed port", url)

	load := s.load(url)
	s.light[0].killed(t)
	// A firewall that was saved with muster's rules can be loaded again, once the anchor has another name.
	saved := s.light[0].on("sh", "-c", "{ echo flush ruleset; nft list ruleset; } | sed s/-anchor-/-old-/ | nft -f -")
	if out, err := saved.CombinedOutput(); err != nil {
		t.Errorf("load the saved rules: %v: %s", err, out)
	}
	load.sees(fmt.Sprint(release, " web-1"), fmt.Sprint(release, " web-2"), fmt.Sprint(release, " web-3"))
	load.end("while the agent restarts and the firewall is reloaded")
	s.scalesDown("through a fixed port", release, url)
}

// TestApps_FailingReleases deploys releases that fail in each way. None of them gets a request, at the fixed port or
// from the feed, and none reveals the value of a variable.
func TestApps_FailingReleases(t *testing.T) {
	s := newAppSite(t, 1)
	s.first("--replicas", "2", "--publish", "80")
	load := s.load("http://" + addressOf(1) + "/")
	for k, c := range []struct{ args, reason, output string }{
		{"--env FAULT=crash", "exited with status 1|check http is CRITICAL", "out of luck"}, // whichever is seen first
		{"--env FAULT=flap", "did not stay healthy for 30s", "503"},
		{"--before-deploy false", "web-before-deploy on light1: exited with status 1", ""},
		{"--env FAULT=sick --stable-for 1s --deadline 12s", "no progress within the deadline of 12s", "503"},
	} {
		said, err := s.cli(append(strings.Fields("deploy prod/web --wait --stable-for 30s --env VERSION=bad"),
			strings.Fields(c.args)...)...)
		r := s.release(k + 2)
		if err == nil || r.Status != model.ReleaseFailed || !regexp.MustCompile(c.reason).MatchString(r.StatusReason) ||
			!strings.Contains(r.Output, c.output) || !strings.Contains(said, r.StatusReason) {
			t.Errorf("%s: the release is %+v, and the command ended with %v: %s", c.args, r, err, said)
		}
		if c.output != "" && !strings.Contains(r.Output, "starting with the password $PASSWORD") {
			t.Errorf("%s: the output lacks the log: %q", c.args, r.Output)
		}
		s.runs(1, 2)
	}
	if versions := load.end("while releases fail"); !slices.Equal(versions, []string{"1"}) {
		t.Errorf("the versions %v have answered", versions)
	}
	for c, err := range s.api.AllServices(t.Context(), &model.ServiceFilter{Status: model.ServiceStatuses()}) {
		if err != nil || c.Replica.Serving != (c.Replica.Release == 1) {
			t.Errorf("%+v, %v", c, err)
		}
	}
	shown := s.mustCLI("app", "history", "prod/web", "-o", "json") + s.mustCLI("app", "show", "prod/web", "-o", "json") +
		s.mustCLI("deploy", "prod/web", "--plan", "--env", "PASSWORD=other") + s.mustCLI("audit", "-o", "json")
	if strings.Contains(shown, appPassword) || !strings.Contains(shown, "~ env.PASSWORD: (a value) -> (another value)") {
		t.Errorf("the commands show: %s", shown)
	}
	if logs := s.mustCLI("logs", "prod/web"); !strings.Contains(logs, "web-1 | starting") ||
		!strings.Contains(logs, "web-2 | starting") {
		t.Errorf("the log of the app is %q", logs)
	}
}

// TestApps_ServerKilledAtEachStep kills the server after each kind of step. The rollout continues where it was: no
// replica and no migration is started twice, and no request fails.
func TestApps_ServerKilledAtEachStep(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 1)
	s.first("--replicas", "2", "--publish", "80", "--drain-for", "1s")
	g := newGate(t, s.dir)
	restart := func() {
		_ = s.server.Process.Kill()
		_ = s.server.Wait()
		s.server = s.net.command(hostServer, s.serverArgs...)
		s.server.Env = append(os.Environ(), failpoint.Variable+"="+g.path)
		s.server.Stdout, s.server.Stderr = s.log, s.log
		if err := s.server.Start(); err != nil {
			t.Fatal(err)
		}
	}
	s.afterClose = func() { _ = s.server.Process.Kill(); _ = s.server.Wait() }
	restart()
	load := s.load("http://" + addressOf(1) + "/")
	killAt := func(args string, steps ...failpoint.Step) {
		g.arm("rollout-" + steps[0])
		s.mustCLI(append([]string{"deploy", "prod/web"}, strings.Fields(args)...)...)
		for k, step := range steps {
			held := g.wait("rollout-" + step)
			if k+1 < len(steps) {
				g.arm("rollout-" + steps[k+1])
			}
			restart()
			held.release()
		}
	}
	killAt("--env VERSION=2 --before-deploy true",
		"start", "prepare", "retire", "start", "admit", "retire", "start", "admit", "retire", "complete")
	s.runs(2, 2)
	killAt("--env VERSION=bad --env FAULT=crash --stable-for 30s --reset before-deploy", "start", "fail", "retire")
	s.runs(2, 2)
	if versions := load.end("while the server is killed"); !slices.Equal(versions, []string{"1", "2"}) {
		t.Errorf("the versions %v have answered", versions)
	}
	var created []string
	for c, err := range s.api.AllServices(t.Context(), &model.ServiceFilter{Status: model.ServiceStatuses()}) {
		if err != nil {
			t.Fatal(err)
		}
		created = append(created, fmt.Sprint(c.Replica.Release, " ", c.Name))
	}
	want := []string{"1 web-1", "1 web-2", "2 web-before-deploy", "2 web-1", "2 web-2", "3 web-1"}
	if !slices.Equal(created, want) {
		t.Errorf("the services are %q, want %q", created, want)
	}
}
