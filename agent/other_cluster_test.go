package agent_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials/credentialstest"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// playJoined is play for a node that has joined.
func playJoined(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	g := credentialstest.NewGate(t, time.Now())
	credentials, err := g.Join()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, dir: g.Dir, host: drivertest.NewHost(), cloud: newCloud(), boot: "boot-1", credentials: credentials}
		t.Cleanup(w.host.Close)
		test(t, w)
		if t.Failed() {
			t.Log(w.log.String())
		}
	})
}

// wrongDatabase answers as a server does that has another database than the node's.
func wrongDatabase(call string) error {
	if call == "AgentRequests" {
		return model.Errorf(model.Forbidden, "farewell")
	}
	return auth.ErrUnknownKey()
}

func (r *running) wantGoingOn(t *testing.T) {
	t.Helper()
	select {
	case <-r.ended:
		t.Fatalf("it ended with %v", r.err)
	default:
	}
}

// While the server has another cluster's database, the agent keeps its machine, logs the fix once and retries every 10
// to 30 seconds, and it registers again when the right database is back.
func TestAgent_WaitsForTheRightDatabase(t *testing.T) {
	for name, atWork := range map[string]bool{"from its start": false, "while it works": true} {
		t.Run(name, func(t *testing.T) {
			playJoined(t, func(t *testing.T, w *world) {
				id := w.cloud.launch()
				a := w.start()
				pass(15 * time.Second)
				w.want(id, model.Running)
				if !atWork {
					a.stop()
				}
				w.cloud.with(func() { w.cloud.fail = wrongDatabase })
				if atWork {
					w.cloud.asks <- model.AgentRequest{} // ends the connection for requests
				} else {
					a = w.start()
				}
				pass(time.Minute)
				a.wantGoingOn(t)
				before, calls := w.cloud.count(), time.Hour
				pass(calls)
				a.wantGoingOn(t)
				if n := w.cloud.count() - before; n < int(calls/(30*time.Second)) || n > int(calls/(10*time.Second)) {
					t.Errorf("in an hour it asked %d times, want one call each 10 to 30 s", n)
				}
				if n := strings.Count(w.log.String(), "muster token create"); n != 1 {
					t.Errorf("it logged the remedy %d times, want once", n)
				}
				if m := w.machine("k3f9-i-1-1"); m == nil || m.PID == 0 || w.host.Launches("k3f9-i-1-1") != 1 {
					t.Errorf("its machine is %+v", m)
				}
				w.cloud.with(func() { w.cloud.fail = nil })
				registered := len(w.cloud.registrations())
				pass(30 * time.Second)
				if n := len(w.cloud.registrations()); n != registered+1 {
					t.Errorf("with the right database it registered %d times, want once", n-registered)
				}
				next := w.cloud.launch()
				pass(30 * time.Second)
				w.want(next, model.Running)
			})
		})
	}
}

// The wrong database was there so briefly that only one connection met it.
func TestAgent_OutlivesAWrongDatabaseForAMoment(t *testing.T) {
	playJoined(t, func(t *testing.T, w *world) {
		a := w.start()
		pass(15 * time.Second)
		w.cloud.with(func() {
			w.cloud.fail = func(call string) error {
				if call == "AgentRequests" {
					return model.Errorf(model.Forbidden, "farewell")
				}
				return nil
			}
		})
		w.cloud.asks <- model.AgentRequest{}
		pass(time.Minute)
		a.wantGoingOn(t)
		w.cloud.with(func() { w.cloud.fail = nil })
		pass(time.Minute)
		w.cloud.ask(1, nil)
	})
}

// These end the agent, as nobody but an operator can change them.
func TestAgent_EndsWhenItsKeyIsRefusedForGood(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*agent.Options)
		err    error
	}{
		"the key was revoked":                     {nil, model.Errorf(model.Unauthenticated, "the key was revoked")},
		"a key that was given by hand":            {func(o *agent.Options) { o.Credentials = nil }, auth.ErrUnknownKey()},
		"another server, which was given by hand": {func(o *agent.Options) { o.OtherServer = true }, auth.ErrUnknownKey()},
	} {
		t.Run(name, func(t *testing.T) {
			playJoined(t, func(t *testing.T, w *world) {
				w.change = c.change
				w.cloud.fail = func(string) error { return c.err }
				a := w.start()
				<-a.ended
				if model.CodeOf(a.err) != model.Unauthenticated {
					t.Errorf("it ended with %v", a.err)
				}
			})
		})
	}
}
