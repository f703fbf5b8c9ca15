package e2e_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// balanced returns a site on which three replicas run on three hosts, behind nginx and HAProxy.
func balanced(t *testing.T, options ...string) (*appSite, *proxies) {
	s := newAppSite(t, 3, options...)
	args := []string{"--replicas", "3", "--publish", "any", "--drain-for", balancedDrain()}
	if isWhole() {
		args = append(args, "--stable-for", "5s") // the default
	}
	s.first(args...)
	p := proxiesOf(s.hosts)
	p.start()
	for _, one := range p.all {
		until(t, one.name+" answers", func() bool { _, err := p.ask(one.url); return err == nil })
	}
	return s, p
}

// loses takes a host with a replica away under load, waits until that serves elsewhere, and lets the host return.
func (s *appSite) loses(p *proxies, how string, lose func(*lightNode) (back func())) {
	s.t.Helper()
	victim := s.replicas("prod/web")[0]
	load, began := s.load(p.nginx.url, p.haproxy.url), time.Now()
	lost := s.hostOf(victim.Node.ID).(*lightNode)
	back := lose(lost)
	until(s.t, "a replacement is published", func() bool {
		return slices.ContainsFunc(s.replicas("prod/web"), func(one *client.Service) bool {
			return one.Name == victim.Name && one.ID != victim.ID && one.Replica.Serving && one.NoEntryBecause == ""
		})
	})
	probe := s.load(p.haproxy.url)
	probe.sees("1 " + victim.Name)
	withinLimit(s.t, "from a "+how+" until its replica answers elsewhere", time.Since(began), 75*time.Second)
	load.cancel()
	probe.cancel()
	until(s.t, "HAProxy has three servers on hosts that answer", func() bool {
		servers := p.haproxy.servers()
		return len(servers) == 3 && !strings.Contains(strings.Join(servers, " "), addressOf(lost.k)+":")
	})
	until(s.t, "it has loaded them", func() bool {
		answers := map[string]bool{}
		for range 12 {
			answer, err := p.ask(p.haproxy.url)
			if p.get.CloseIdleConnections(); err != nil {
				return false
			}
			answers[answer] = true
		}
		return len(answers) == 3
	})
	after := s.load(p.haproxy.url)

	back()
	began = time.Now()
	until(s.t, "the old replica is gone", func() bool { return len(s.replicas("prod/web")) == 3 && !testproc.IsAlive(*victim.PID) })
	withinLimit(s.t, "from the return until 3 replicas are left", time.Since(began), 2*lossSettings().heartbeat)
	if slices.Contains(s.runs(victim.Replica.Release, 3), victim.Node.ID) {
		s.t.Errorf("a replica is on %s again", victim.Node.ID)
	}
	after.end("after the replacement and while the host returns")
}

// TestLoss_ReplicasMove kills one host of three and cuts off another. When two fall silent, the brake holds.
func TestLoss_ReplicasMove(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	times := lossSettings()
	s, p := balanced(t, times.flags()...)
	s.loses(p, "kill", s.powerOff)
	s.mustCLI("app", "restart", "prod/web", "--wait")
	if nodes := s.runs(2, 3); len(slices.Compact(nodes)) != 3 {
		t.Fatalf("after a restart, the replicas run on %v", nodes)
	}

	ids := func() (ids []model.ServiceID) {
		for _, one := range s.replicas("prod/web") {
			ids = append(ids, one.ID)
		}
		return ids
	}
	before, mend1, mend2 := ids(), s.cut(s.light[0]), s.cut(s.light[1])
	s.becomes("prod/web", model.AppDegraded, "no replica moves while partition protection is on")
	for end := time.Now().Add(2 * times.replace); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if now := ids(); !slices.Equal(now, before) {
			t.Fatalf("with the brake on, the replicas %v became %v", before, now)
		}
	}
	mend1()
	mend2()
	if s.runs(2, 3); !slices.Equal(ids(), before) {
		t.Errorf("after two hosts have returned at once, the replicas %v are %v", before, ids())
	}
	s.loses(p, "cut", func(l *lightNode) func() { return s.cut(l) })
}

// TestLoss_Drain drains the hosts in turn under load, and removes the last one.
func TestLoss_Drain(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s, p := balanced(t)
	_, requests := appRounds()
	load, round := s.load(p.nginx.url, p.haproxy.url), 0
	for ; round == 0 || load.count() < requests; round++ {
		node := string(s.replicas("prod/web")[0].Node.ID)
		moves, err := s.api.PlanDrain(t.Context(), node)
		if err != nil || len(moves) == 0 || !strings.Contains(s.mustCLI("node", "drain", node, "--plan"), " MOVE ") {
			t.Fatalf("the plan is %+v: %v", moves, err)
		}
		s.mustCLI("node", "drain", node, "--wait")
		if slices.Contains(s.runs(1, 3), model.NodeID(node)) {
			t.Fatalf("a replica is left on %s", node)
		}
		for _, one := range s.replicas("prod/web") {
			if one.Name == moves[0].Name && one.Node.ID != moves[0].Node {
				t.Errorf("%s is on %s, and the plan was %+v", one.Name, one.Node.ID, moves[0])
			}
		}
		s.mustCLI("node", "uncordon", node)
	}
	node := s.replicas("prod/web")[0].Node.ID
	if out := s.mustCLI("node", "remove", string(node)); !strings.Contains(out, "removed after its replicas had moved") {
		t.Errorf("node remove has printed: %s", out)
	}
	if slices.Contains(s.runs(1, 3), node) {
		t.Errorf("a replica is left on %s", node)
	}
	load.end(fmt.Sprint(round, " drains and a removal through nginx and HAProxy"))
}

// singleton is an exclusive app whose processes the test finds on this machine.
type singleton struct {
	*appSite
	marker string
}

// pids returns the processes of its replicas.
func (s *singleton) pids() (pids []int) {
	testproc.Tree(func(p testproc.Process) bool {
		if strings.HasPrefix(p.Command, "sh\x00") && strings.HasSuffix(p.Command, s.marker+"\x00") {
			if parent, _ := testproc.Read(p.Parent); parent.Command != p.Command { // not between fork and exec
				pids = append(pids, p.PID)
			}
		}
		return false
	})
	return pids
}

// startOn replaces the replica by one on a host, and returns its process.
func (s *singleton) startOn(host losable) int {
	s.t.Helper()
	for _, n := range s.nodes() {
		if s.await(n, 1); n.id() != host.id() {
			s.mustCLI("node", "cordon", n.id())
		}
	}
	s.mustCLI("deploy", "cron", "--exclusive", "--type", "NANO", "--stable-for", "0s", "--env", "ROUND="+rand.Text(),
		"--wait", "--", "sh", "-c", "trap 'echo asked to stop' TERM; while :; do sleep 1 & wait; done", s.marker)
	for _, n := range s.nodes() {
		s.mustCLI("node", "uncordon", n.id())
	}
	pids := s.pids()
	if len(pids) != 1 {
		s.t.Fatalf("the app has the processes %v", pids)
	}
	return pids[0]
}

// awaitSuccessor waits for a process other than old, and returns for how long neither was seen running.
func (s *singleton) awaitSuccessor(old int) (gap time.Duration) {
	s.t.Helper()
	var last time.Time
	until(s.t, "the replica runs elsewhere", func() bool {
		replaced := slices.ContainsFunc(s.pids(), func(pid int) bool { return pid != old })
		if testproc.IsAlive(old) {
			last = time.Now()
			gap = 0
		} else {
			gap = time.Since(last)
		}
		return replaced
	})
	return gap
}

// TestLoss_Exclusive cuts and freezes the host of an exclusive replica, which ignores its stop signal.
func TestLoss_Exclusive(t *testing.T) {
	site := &appSite{newHostServerFor(t, 2, lossSettings().flags()...)}
	site.heavy = &heavyNode{node: newNode(t)}
	site.startLight()
	site.heavy.start(t, site.hosts)
	s := &singleton{site.joined(), "singleton-" + rand.Text()}
	cut := func(host losable) {
		old := s.startOn(host)
		mend := s.cut(host)
		gap := s.awaitSuccessor(old)
		if t.Logf("%s is cut off: no replica runs for %s", host.id(), gap.Round(time.Millisecond)); gap == 0 {
			t.Fatal("two replicas run")
		}
		mend()
	}
	frozen := func(host losable, connected bool) {
		old := s.startOn(host)
		thaw, mend := suspend(t, host), func() {}
		if s.awaitSuccessor(old); !connected { // only its supervisor can end it then
			mend = s.cut(host)
		}
		began := time.Now()
		thaw()
		until(t, "the old replica ends", func() bool { return !testproc.IsAlive(old) })
		withinLimit(t, fmt.Sprint("overlap after the thaw of ", host.id(), ", connected: ", connected),
			time.Since(began), time.Second)
		mend()
	}
	cut(s.light[0])
	frozen(s.heavy, false)
	if isWhole() {
		cut(s.heavy)
		frozen(s.heavy, true)
		frozen(s.light[1], false)
		frozen(s.light[0], true)
	}
	s.becomes("cron", model.AppRunning, "")
}
