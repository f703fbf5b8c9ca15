package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/model"
)

// lossTimes are the settings of a server that decide when a node is lost.
type lossTimes struct{ heartbeat, unhealthy, replace time.Duration }

// shortLoss leaves a busy machine room for several late heartbeats.
var shortLoss = lossTimes{time.Second, 8 * time.Second, 4 * time.Second}

// lossSettings returns the defaults in a proof, and shortLoss otherwise.
func lossSettings() lossTimes {
	if isWhole() {
		return lossTimes{10 * time.Second, 30 * time.Second, 30 * time.Second}
	}
	return shortLoss
}

func (l lossTimes) flags() []string {
	return []string{
		"--heartbeat-interval", l.heartbeat.String(), "--unhealthy-after", l.unhealthy.String(),
		"--replace-after", l.replace.String(),
	}
}

// losable is a host to which things can happen.
type losable interface {
	hostNode
	number() int
	// processes returns everything that runs on the host.
	processes() []int
}

func (l *lightNode) number() int { return l.k }

func (l *lightNode) processes() []int {
	return testproc.Tree(func(p testproc.Process) bool {
		return strings.Contains(p.Command, l.state+"/") || strings.Contains(p.Command, l.state+"\x00")
	})
}

func (y *heavyNode) number() int { return heavyHost }

func (y *heavyNode) processes() []int {
	return testproc.Tree(func(p testproc.Process) bool { return p.PID == y.PID() })
}

// suspend stops every process of a host, as a suspended machine does.
func suspend(t *testing.T, host losable) (thaw func()) {
	var stopped []int
	for more := true; more; {
		fresh := slices.DeleteFunc(host.processes(), func(pid int) bool { return slices.Contains(stopped, pid) })
		testproc.SignalAll(fresh, syscall.SIGSTOP)
		stopped, more = append(stopped, fresh...), len(fresh) > 0
	}
	thaw = func() {
		testproc.SignalAll(stopped, syscall.SIGCONT)
		stopped = nil
	}
	t.Cleanup(thaw)
	return thaw
}

// cut takes a host off the switch.
func (s *appSite) cut(host losable) (mend func()) {
	s.net.link(s.t, host.number(), "down")
	mend = func() { s.net.link(s.t, host.number(), "up") }
	s.t.Cleanup(mend)
	return mend
}

// powerOff ends everything on a host at once.
func (s *appSite) powerOff(l *lightNode) (powerOn func()) {
	mend := s.cut(l)
	suspend(s.t, l)
	testproc.SignalAll(l.processes(), syscall.SIGKILL)
	_ = l.agent.Wait()
	l.agent = nil
	powerOn = func() {
		if mend(); l.agent == nil {
			l.start(s.t, "muster")
		}
	}
	s.t.Cleanup(powerOn)
	return powerOn
}

func (s *appSite) hostOf(id model.NodeID) losable {
	all := s.nodes()
	return all[slices.IndexFunc(all, func(n hostNode) bool { return n.id() == string(id) })].(losable)
}

func (s *appSite) replicas(app model.AppID) []*client.Service {
	s.t.Helper()
	services, err := s.api.AppServices(s.t.Context(), app)
	if err != nil {
		s.t.Fatal(err)
	}
	return services
}

// becomes waits until an app has a status whose reason contains a text.
func (s *appSite) becomes(app model.AppID, status model.AppStatus, reason string) {
	s.t.Helper()
	var o *client.App
	defer func() {
		if s.t.Failed() {
			s.t.Logf("the app is %+v", o)
		}
	}()
	until(s.t, fmt.Sprint(app, " is ", status, ": ", reason), func() bool {
		o, _ = s.api.App(s.t.Context(), app)
		return o != nil && o.Status == status && strings.Contains(o.StatusReason, reason)
	})
}

// prints waits until a command prints a text, with any white space between its words and with any status.
func (s *appSite) prints(text string, args ...string) (out string) {
	s.t.Helper()
	defer func() {
		if s.t.Failed() {
			s.t.Logf("muster %v has printed:\n%s", args, out)
		}
	}()
	for deadline := time.Now().Add(90 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		if out, _ = s.cli(args...); strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return out
		} else if time.Now().After(deadline) {
			s.t.Fatalf("it does not come to %q", text)
		}
	}
}

// fails runs a command that must fail with a text.
func (s *appSite) fails(text string, args ...string) {
	s.t.Helper()
	if out, err := s.cli(args...); err == nil || !strings.Contains(out, text) {
		s.t.Fatalf("muster %v should fail with %q: %v: %s", args, text, err, out)
	}
}

// withinLimit logs a duration, and in a proof compares it with its limit.
func withinLimit(t *testing.T, what string, took, limit time.Duration) {
	t.Helper()
	t.Logf("%s: %s", what, took.Round(time.Millisecond))
	if isWhole() && took > limit {
		t.Errorf("%s: more than %s", what, limit)
	}
}
