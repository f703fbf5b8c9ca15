package server_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func (w *accessCluster) client(key string) *client.Client {
	w.t.Helper()
	c, err := client.New(client.Options{URL: w.URL(), Key: key})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.Close() })
	return c
}

// execSession is a command in an instance, of which both sides are connected.
type execSession struct {
	caller, node string          // the texts of their keys
	left         chan error      // what its caller got
	over         <-chan struct{} // closed when its agent's connection has ended
}

// command has a caller run a command on a new node, until its connection ends. It calls createKey for the caller's key
// when the node is ready.
func (w *accessCluster) command(createKey func() string) *execSession {
	w.t.Helper()
	name := fmt.Sprintf("a-%d", w.next())
	key, uid := w.join(name)
	id := model.InstanceID(w.launch(name))
	agent := w.client(key)
	i, err := w.client(w.keys[admin]).Instance(w.t.Context(), id)
	if err != nil {
		w.t.Fatal(err)
	}
	epoch := w.must(admin, `{ serverInfo { epoch } }`, "serverInfo", "epoch")
	if _, err := agent.ReportInstances(w.t.Context(), model.ReportInstancesInput{
		UID: model.NodeUID(uid), Incarnation: 1, Sequence: 1, Epoch: epoch,
		Instances: []model.InstanceReportInput{{Machine: i.Machine, Epoch: epoch, ID: id, Generation: 1, Status: model.Running}},
	}); err != nil {
		w.t.Fatal(err)
	}
	began, over := make(chan struct{}), make(chan struct{})
	asked := make(chan model.AgentRequest, 1)
	requests, cancel := context.WithCancel(w.t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_ = agent.AgentRequests(requests, model.NodeUID(uid), 1, func(r model.AgentRequest) { asked <- r })
	}()
	go func() {
		defer close(over)
		select {
		case r := <-asked:
			_, _ = agent.AnswerAgentRequest(requests, model.AgentAnswerInput{UID: model.NodeUID(uid), Incarnation: 1, ID: r.ID})
			_ = agent.ServeExec(requests, r.Exec.Session, func(ctx context.Context, _ client.ExecStreams) model.ExecExited {
				close(began)
				<-ctx.Done()
				return model.ExecExited{Code: 137}
			})
		case <-requests.Done():
		}
	}()
	w.t.Cleanup(func() { cancel(); <-stopped; <-over })
	caller := createKey()
	c := &execSession{caller: caller, node: key, left: make(chan error, 1), over: over}
	calls := w.client(caller)
	go func() {
		for {
			_, err := calls.Exec(requests, id, model.ExecRequest{Command: []string{"sleep"}}, client.ExecStreams{})
			select {
			case <-began:
			default:
				if model.CodeOf(err) == model.Unavailable && requests.Err() == nil {
					time.Sleep(10 * time.Millisecond)
					continue // its agent has not come yet
				}
			}
			c.left <- err
			return
		}
	}()
	select {
	case <-began:
	case err := <-c.left:
		w.t.Fatalf("the command did not begin: %v", err)
	}
	return c
}

// A command ends with the key of either side of it, and its caller is told so.
func TestExec_EndsWithAKey(t *testing.T) {
	t.Parallel()
	w := newAccessCluster(t)
	revoke := func(key string) {
		w.must(admin, fmt.Sprintf(`mutation { revokeAccessKey(input: {id: %q, acknowledge: "NODE_IN_USE"}) { revision } }`, idOf(key)))
	}
	for name, test := range map[string]struct {
		lasts time.Duration // the caller's key; 0: until it is ended
		end   func(*execSession)
		want  model.Code
	}{
		"its caller's is revoked": {0, func(c *execSession) { revoke(c.caller) }, model.Forbidden},
		"its caller's has a new secret": {0, func(c *execSession) {
			w.must(admin, fmt.Sprintf(`mutation { rotateAccessKey(input: {id: %q}) { revision } }`, idOf(c.caller)))
		}, model.Forbidden},
		"its caller's expires":  {keyLife, func(*execSession) {}, model.Forbidden},
		"its node's is revoked": {0, func(c *execSession) { revoke(c.node) }, model.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			defer func(before *testing.T) { w.t = before }(w.t)
			w.t = t
			c := w.command(func() string {
				more := ""
				if test.lasts > 0 {
					more = fmt.Sprintf(`, expiresAt: %q`, time.Now().Add(test.lasts).Format(time.RFC3339Nano))
				}
				return w.key("OPERATOR", more)
			})
			test.end(c)
			late := time.After(test.lasts + 10*time.Second)
			select {
			case err := <-c.left:
				if model.CodeOf(err) != test.want {
					t.Errorf("its caller got %v, want %s", err, test.want)
				}
			case <-late:
				t.Error("its caller is still connected")
			}
			select {
			case <-c.over:
			case <-late:
				t.Error("its agent is still connected")
			}
		})
	}
}
