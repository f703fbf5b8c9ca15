package nodesync_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// attend is a connected agent, until the returned function is called.
func attend(a *fixture.LogAgent, t *testing.T, w *fixture.Server, n *model.Node) (leave func() error) {
	t.Helper()
	there, stop := context.WithCancel(fixture.Ctx)
	done := make(chan error, 1)
	go func() {
		done <- w.AgentRequests(there, n.UID, n.Incarnation, func(r *model.AgentRequest) error {
			answer := answer(a, r.Log)
			answer.UID, answer.Incarnation, answer.ID = n.UID, n.Incarnation, r.ID
			if _, err := w.AnswerAgentRequest(fixture.Ctx, answer); err != nil {
				t.Error(err)
			}
			return nil
		})
	}()
	leave = sync.OnceValue(func() error { stop(); return <-done })
	t.Cleanup(func() { _ = leave() })
	return leave
}

// come is attend, and waits until the agent is there.
func come(a *fixture.LogAgent, t *testing.T, w *fixture.Server, n *model.Node) (leave func() error) {
	t.Helper()
	leave = attend(a, t, w, n)
	fixture.Eventually(t, "the agent is there", func() bool { return <-read(w, model.InstanceLogsInput{ID: "i-1"}).done == nil })
	return leave
}

func answer(a *fixture.LogAgent, r *model.LogRequest) model.AgentAnswerInput {
	a.Mu.Lock()
	defer a.Mu.Unlock()
	a.Asked = append(a.Asked, *r)
	text, ok := a.Logs[r.Machine]
	if !ok {
		code := model.NotFound
		return model.AgentAnswerInput{Code: &code, Message: "there is no machine"}
	}
	from := max(r.Offset, a.From[r.Machine], 0)
	data := text[from:min(len(text), int(from)+r.Limit)]
	return model.AgentAnswerInput{Offset: from, Data: []byte(data), End: int64(len(text)), Ended: a.Ended[r.Machine] && data == ""}
}

// reading is a log being read.
type reading struct {
	mu     sync.Mutex
	pieces []model.LogPiece
	done   chan error
	stop   context.CancelFunc
}

func read(w *fixture.Server, in model.InstanceLogsInput) *reading {
	there, stop := context.WithCancel(fixture.Ctx)
	r := &reading{done: make(chan error, 1), stop: stop}
	go func() {
		r.done <- w.InstanceLogs(there, in, func(p *model.LogPiece) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.pieces = append(r.pieces, *p)
			return nil
		})
	}()
	return r
}

func (r *reading) text() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var b strings.Builder
	for _, p := range r.pieces {
		b.WriteString(p.Text)
	}
	return b.String()
}

func (r *reading) last() model.LogPiece {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pieces[len(r.pieces)-1]
}

func TestInstanceLogs_ReadsWhatThereIs(t *testing.T) {
	t.Parallel()
	long := "x" + strings.Repeat("é", 50_000) // the limit of an answer falls into a character
	after := "1-7"
	for name, c := range map[string]struct {
		log, want string
		after     *string
		from      int64 // kept
		skipped   int64
	}{
		"nothing":                {"", "", nil, 0, 0},
		"characters of two":      {long, long, nil, 0, 0},
		"what is no text":        {"a\xffb\x00c\n", "a\uFFFDb\x00c\n", nil, 0, 0},
		"half a character":       {"a\xc3", "a\uFFFD", nil, 0, 0},
		"after a place":          {"0123456789", "789", &after, 0, 0},
		"after a place too old":  {"0123456789", "9", &after, 9, 2},
		"the end, its start not": {"0123456789", "89", nil, 8, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w, n, i, agent := fixture.OpenWithLogs(t, registry.Options{})
			agent.Write(i.Machine, c.log)
			agent.From[i.Machine] = c.from
			come(agent, t, w, n)
			r := read(w, model.InstanceLogsInput{ID: i.ID, After: c.after})
			if err := <-r.done; err != nil {
				t.Fatal(err)
			}
			if got := r.text(); got != c.want {
				t.Errorf("read %.60q, want %.60q", got, c.want)
			}
			if last := r.last(); !last.End || last.Place != (model.LogPlace{Generation: 1, Offset: int64(len(c.log))}).String() {
				t.Errorf("the last piece is %+v", last)
			}
			if r.pieces[0].Skipped != c.skipped {
				t.Errorf("%d bytes were skipped, want %d", r.pieces[0].Skipped, c.skipped)
			}
		})
	}
}

func TestInstanceLogs_FollowsOverARestartToTheEnd(t *testing.T) {
	t.Parallel()
	w, n, i, agent := fixture.OpenWithLogs(t, registry.Options{})
	agent.Write(i.Machine, "one\n")
	leave := come(agent, t, w, n)
	r := read(w, model.InstanceLogsInput{ID: i.ID, Follow: true})
	fixture.Eventually(t, "it is read", func() bool { return r.text() == "one\n" })
	agent.Write(i.Machine, "two\n")
	fixture.Eventually(t, "it is followed", func() bool { return r.text() == "one\ntwo\n" })

	again, _, err := w.RestartInstance(fixture.Ctx, i.ID)
	if err != nil {
		t.Fatal(err)
	}
	agent.Write(i.Machine, "last words\n")
	fixture.Eventually(t, "the old start is read to its end", func() bool { return r.text() == "one\ntwo\nlast words\n" })
	agent.Mu.Lock()
	agent.Ended[i.Machine] = true
	agent.Mu.Unlock()
	agent.Write(again.Machine, "three\n")
	w.Report(t, n, 2, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
	fixture.Eventually(t, "the new start is followed", func() bool { return strings.HasSuffix(r.text(), "three\n") })
	if last := r.last(); last.Generation != 2 || last.Offset != 0 || last.Incomplete {
		t.Errorf("its piece is %+v", last)
	}

	if _, _, err := w.TerminateInstance(fixture.Ctx, i.ID); err != nil {
		t.Fatal(err)
	}
	agent.Mu.Lock()
	delete(agent.Logs, again.Machine)
	agent.Mu.Unlock()
	w.Report(t, n, 3, nil)
	if err := <-r.done; err != nil || !r.last().End {
		t.Errorf("it ended with %v and %+v", err, r.last())
	}
	fixture.WantCode(t, w.InstanceLogs(fixture.Ctx, model.InstanceLogsInput{ID: i.ID}, nil), model.NotFound)
	if err := leave(); !errors.Is(err, context.Canceled) {
		t.Errorf("the agent's connection ended with %v", err)
	}
}

func TestInstanceLogs_SaysThatRunsAreMissing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after string
		ended bool // the node still has the first run, which has ended
		want  bool
	}{
		"the end of the first run was deleted": {"1-4", false, true},
		"the second run was deleted":           {"1-4", true, true},
		"the third run is continued":           {"3-0", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, n, i, agent := fixture.OpenWithLogs(t, registry.Options{})
			for range 2 {
				if _, _, err := w.RestartInstance(fixture.Ctx, i.ID); err != nil {
					t.Fatal(err)
				}
			}
			third := w.Instance(i.ID)
			agent.Write(third.Machine, "three\n")
			if c.ended {
				agent.Write(i.Machine, "one\n")
				agent.Ended[i.Machine] = true
			}
			come(agent, t, w, n)
			r := read(w, model.InstanceLogsInput{ID: i.ID, After: &c.after})
			if err := <-r.done; err != nil {
				t.Fatal(err)
			}
			if first := r.pieces[0]; first.Text != "three\n" || first.Incomplete != c.want {
				t.Errorf("the first piece is %+v, want it to be incomplete: %t", first, c.want)
			}
			if last := r.last(); !last.End || last.Incomplete {
				t.Errorf("the last piece is %+v", last)
			}
		})
	}
}

func TestInstanceLogs_Refuses(t *testing.T) {
	t.Parallel()
	w, n, i, agent := fixture.OpenWithLogs(t, registry.Options{LogReadersPerNode: 1})
	no, bad, later := -1, "x", "2-0"
	for name, c := range map[string]struct {
		in   model.InstanceLogsInput
		code model.Code
	}{
		"an instance that is not":  {model.InstanceLogsInput{ID: "i-99"}, model.NotFound},
		"a tail below nothing":     {model.InstanceLogsInput{ID: i.ID, Tail: &no}, model.Invalid},
		"a place that is none":     {model.InstanceLogsInput{ID: i.ID, After: &bad}, model.Invalid},
		"a place that is to come":  {model.InstanceLogsInput{ID: i.ID, After: &later}, model.Invalid},
		"an agent that is away":    {model.InstanceLogsInput{ID: i.ID}, model.Unavailable},
		"the same, to be followed": {model.InstanceLogsInput{ID: i.ID, Follow: true}, model.Unavailable},
	} {
		t.Run(name, func(t *testing.T) { fixture.WantCode(t, <-read(w, c.in).done, c.code) })
	}
	agent.Write(i.Machine, "one\n")
	leave := come(agent, t, w, n)
	first := read(w, model.InstanceLogsInput{ID: i.ID, Follow: true})
	fixture.Eventually(t, "one reads", func() bool { return first.text() != "" })
	fixture.WantCode(t, <-read(w, model.InstanceLogsInput{ID: i.ID}).done, model.Limit)
	_ = leave()
	fixture.WantCode(t, <-first.done, model.Unavailable)
	fixture.WantCode(t, <-read(w, model.InstanceLogsInput{ID: i.ID}).done, model.Unavailable) // the place is free again
}

func TestAgentRequests_OneAgentANode(t *testing.T) {
	t.Parallel()
	w, n, _, agent := fixture.OpenWithLogs(t, registry.Options{})
	fixture.WantCode(t, w.AgentRequests(fixture.Ctx, "n-0", 1, nil), model.UnknownNode)
	fixture.WantCode(t, w.AgentRequests(fixture.Ctx, n.UID, n.Incarnation-1, nil), model.Superseded)
	fixture.WantCode(t, w.AgentRequests(fixture.Ctx, n.UID, n.Incarnation+1, nil), model.UnknownNode)
	older := make(chan error, 1)
	go func() { older <- w.AgentRequests(fixture.Ctx, n.UID, n.Incarnation, nil) }()
	// Whichever comes second takes the other's place: send newer ones until the first is told.
	fixture.Eventually(t, "the older one is told", func() bool {
		leave := attend(agent, t, w, n)
		defer leave()
		select {
		case err := <-older:
			fixture.WantCode(t, err, model.Conflict)
			return true
		default:
			return false
		}
	})
	if wanted, err := w.AnswerAgentRequest(fixture.Ctx, model.AgentAnswerInput{UID: n.UID, Incarnation: n.Incarnation, ID: 77}); wanted || err != nil {
		t.Errorf("an answer that nobody asked for: %v, %v", wanted, err)
	}
	_, err := w.AnswerAgentRequest(fixture.Ctx, model.AgentAnswerInput{UID: n.UID, Data: make([]byte, model.MaxLogData+1), End: 1 << 20})
	fixture.WantCode(t, err, model.Invalid)
}
