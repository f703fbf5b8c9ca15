package agent_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials/credentialstest"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// A node that joins anew is another one to the registry. What runs on it runs on, and is
// reported as nothing that this registry assigned.
func TestAgent_JoinsAnewWithWhatRuns(t *testing.T) {
	g := credentialstest.NewGate(t, time.Now())
	first, err := g.Join()
	if err != nil {
		t.Fatal(err)
	}
	old := g.Token
	g.Token = auth.JoinToken{ID: "t-2", Secret: auth.NewSecret(), Pin: g.CA.Pin()}
	g.Answer = func(_ int, csr string) (int, string) { return 200, g.Admit(csr, "n-2") }
	second, err := g.Join()
	if err != nil {
		t.Fatal(err)
	}
	g.Token = old // as the unit still has it
	if again, err := g.Join(); err != nil || again.UID() != "n-2" || g.Requests() != 2 {
		t.Errorf("by the token from before the last it joined once more, as %s: %v", again.UID(), err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, dir: g.Dir, host: drivertest.NewHost(), cloud: newCloud(), boot: "boot-1"}
		t.Cleanup(w.host.Close)
		w.credentials = first
		a := w.start()
		id := w.cloud.launch()
		pass(15 * time.Second)
		w.want(id, model.Running)
		pid := w.machine("k3f9-i-1-1").PID
		a.stop()

		w.credentials, w.cloud = second, newCloud()
		w.cloud.node.UID, w.cloud.hidden = "n-2", true // it did not launch what runs
		for range 2 {                                  // the machine stays another node's after a restart
			a = w.start()
			in := w.cloud.registrations()
			last := in[len(in)-1]
			if last.UID == nil || *last.UID != "n-2" || len(last.Instances) != 1 || last.Instances[0].Epoch != "" {
				t.Errorf("it registered as %+v", last)
			}
			pass(time.Minute)
			if m := w.machine("k3f9-i-1-1"); m == nil || m.PID != pid {
				t.Errorf("its machine is %+v", m)
			}
			a.stop()
		}
	})
}

// The machine's address changes while the agent runs: it takes nudges at the new one, and registers with it as the
// same start of the same node.
func TestAgent_MovesWithItsMachine(t *testing.T) {
	host, c := drivertest.NewHost(), newCloud()
	defer host.Close()
	c.interval = 20 * time.Millisecond
	var place atomic.Value
	place.Store("127.0.0.1:0")
	reached := make(chan string, 10)
	one, err := agent.New(agent.Options{
		Driver: drivertest.NewFake(host), Registry: c, StateDir: t.TempDir(),
		Locate: func(context.Context) string { return place.Load().(string) },
		Ready:  func(at net.Addr) { reached <- at.String() },
	})
	if err != nil {
		t.Fatal(err)
	}
	r := begin(t, one)
	defer r.stop()
	before := <-reached
	eventually(t, func() bool { return len(c.registrations()) == 1 })
	place.Store("127.0.0.2:0")
	after := <-reached
	eventually(t, func() bool { return len(c.registrations()) == 2 })
	if in := c.registrations(); in[0].Addr != "127.0.0.1" || in[1].Addr != "127.0.0.2" || in[0].Incarnation != in[1].Incarnation || *in[1].UID != "n-1" {
		t.Errorf("it registered as %+v", in)
	}
	if _, err := net.Dial("tcp", before); err == nil {
		t.Errorf("it still listens on %s", before)
	}
	conn, err := net.Dial("tcp", after)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
}
