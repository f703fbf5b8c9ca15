package access_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The first start of an agent has the incarnation 1, and its reports are numbered from 1.
const (
	firstIncarnation = 1
	firstReport      = 1
	secondReport     = 2
)

// nodeInput returns the first registration of a node that has enough capacity for all tests.
func nodeInput(name string) model.RegisterNodeInput {
	const cpus, memoryMB = 4, 4096
	return fixture.NodeInput(name, cpus, memoryMB)
}

// joinNode registers such a node.
func joinNode(t *testing.T, server *fixture.Server, name string) *model.Node {
	t.Helper()
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, nodeInput(name))
	fixture.NoError(t, err)
	return registered.Node
}

// agent is a caller of what agents call.
type agent struct {
	ctx context.Context
	uid model.NodeUID // of the node that it speaks for
	id  model.NodeID
}

// agentCalls is everything that a NODE key may call, a line each.
func agentCalls() map[string]func(w *fixture.Server, a agent) error {
	return map[string]func(w *fixture.Server, a agent) error{
		"registerNode": func(w *fixture.Server, a agent) error {
			in := nodeInput(string(a.id))
			in.UID, in.Incarnation = &a.uid, firstIncarnation
			_, err := w.NodeSync.RegisterNode(a.ctx, in)
			return err
		},
		"heartbeat": func(w *fixture.Server, a agent) error {
			_, err := w.Heartbeats.Heartbeat(a.ctx, model.HeartbeatInput{UID: a.uid, Incarnation: 1})
			return err
		},
		"reportInstances": func(w *fixture.Server, a agent) error {
			_, _, err := w.NodeSync.ReportInstances(a.ctx, model.ReportInstancesInput{UID: a.uid, Incarnation: 1, Sequence: 1, Epoch: w.Insight.ServerInfo().Epoch})
			return err
		},
		"assignments": func(w *fixture.Server, a agent) error {
			_, err := w.NodeSync.Assignments(a.ctx, a.uid, firstIncarnation)
			return err
		},
		"assignmentChanges": func(w *fixture.Server, a agent) error {
			_, err := w.NodeSync.AssignmentChanges(a.ctx, a.uid, firstIncarnation, "")
			return err
		},
		"peers": func(w *fixture.Server, a agent) error {
			_, err := w.Network.Peers(a.ctx, a.uid, firstIncarnation)
			return err
		},
		"peerChanges": func(w *fixture.Server, a agent) error {
			_, err := w.Network.PeerChanges(a.ctx, a.uid, firstIncarnation, "")
			return err
		},
		"agentRequests": func(w *fixture.Server, a agent) error {
			ctx, cancel := context.WithCancel(a.ctx)
			cancel()
			if err := w.AgentCalls.AgentRequests(ctx, a.uid, firstIncarnation, nil); !errors.Is(err, context.Canceled) {
				return err
			}
			return nil
		},
		"answerAgentRequest": func(w *fixture.Server, a agent) error {
			_, err := w.AgentCalls.AnswerAgentRequest(a.ctx, model.AgentAnswerInput{UID: a.uid, Incarnation: 1, ID: 1})
			return err
		},
	}
}

// In each call of an agent, a NODE key may speak only for its own node or for the nodes of its scope. The refusal does
// not reveal the other node's address, and an ADMIN may speak for any node.
func TestNodeKey_SpeaksForItsOwnNodeAlone(t *testing.T) {
	t.Parallel()
	for call, do := range agentCalls() {
		t.Run(call, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Uses: new(2)})
			mine, theirs := w.MustJoin(t, text, fixture.NewMachine(t), "mine"), w.MustJoin(t, text, fixture.NewMachine(t), "theirs")
			for j, id := range map[*model.Joined]string{mine: "mine", theirs: "theirs"} {
				if _, err := w.RegisterJoined(t, j, nodeInput(id)); err != nil {
					t.Fatal(err)
				}
			}
			before := *w.View().LiveNode("theirs")
			_, wide := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "wide", Role: model.NodeAgent, Scope: &model.KeyScope{Nodes: []string{"mi*"}}})
			_, everywhere := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "everywhere", Role: model.NodeAgent, Scope: &model.KeyScope{Nodes: []string{"*"}}})
			for name, c := range map[string]struct {
				text string
				uid  model.NodeUID
				id   model.NodeID
				want model.Code // empty: the call succeeds
			}{
				"its own": {text: mine.Key, uid: mine.NodeUID, id: "mine", want: ""},
				"another's": {
					text: mine.Key,
					uid:  theirs.NodeUID,
					id:   "theirs",
					want: model.Forbidden,
				},
				"another's by its own name": {
					text: mine.Key,
					uid:  theirs.NodeUID,
					id:   "mine",
					want: model.Forbidden,
				},
				"a scope's": {text: wide, uid: mine.NodeUID, id: "mine", want: ""},
				"out of a scope": {
					text: wide,
					uid:  theirs.NodeUID,
					id:   "theirs",
					want: model.Forbidden,
				},
				"out of a scope, by a name that is in": {
					text: wide,
					uid:  theirs.NodeUID,
					id:   "mimic",
					want: model.Forbidden,
				},
				"of a scope that is everything": {text: everywhere, uid: theirs.NodeUID, id: "theirs", want: ""},
			} {
				err := do(w, agent{ctx: w.Holder(t, c.text), uid: c.uid, id: c.id})
				if model.CodeOf(err) != c.want {
					t.Errorf("%s: %v, want %q", name, err, c.want)
				}
				if c.want != "" && err != nil && (!strings.Contains(err.Error(), "belongs to another node") || strings.Contains(err.Error(), before.Addr)) {
					t.Errorf("%s is told: %v", name, err)
				}
			}
			if after := w.View().LiveNode("theirs"); after == nil || after.ID != "theirs" || after.Addr != before.Addr {
				t.Errorf("the other node is %+v", after)
			}
			if err := do(w, agent{ctx: fixture.Ctx, uid: theirs.NodeUID, id: "theirs"}); err != nil {
				t.Errorf("an ADMIN: %v", err)
			}
		})
	}
}

// A key from a join registers only under its own name, and always gets its own uid. A copy of the agent at another
// address is refused while the original answers.
func TestNodeKey_CannotBecomeAnotherNodeByRegistering(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	j := w.MustJoin(t, text, fixture.NewMachine(t), "mine")
	in := nodeInput("other")
	_, err := w.RegisterJoined(t, j, in)
	fixture.WantCode(t, err, model.Forbidden)
	in = nodeInput("mine")
	out, err := w.RegisterJoined(t, j, in) // an agent that lost its uid keeps the one of its key
	if err != nil || out.Node.UID != j.NodeUID {
		t.Fatalf("%+v, %v", out, err)
	}
	// A copy of the state directory that runs elsewhere is found out with a key, too.
	w.FakeAgents.Identity = func(string, int) (model.NodeUID, int64, error) { return j.NodeUID, 1, nil }
	in.Addr, in.Incarnation = "192.0.2.66", 2
	_, err = w.RegisterJoined(t, j, in)
	fixture.WantCode(t, err, model.DuplicateIdentity)
}

// If a node reports that the instance of another node has failed, the server counts that report as ignored, and leaves
// the instance unchanged.
func TestNodeKey_ReportsOfOthersInstancesAreIgnored(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	theirs := joinNode(t, w, "theirs")
	i := w.Launch(t, fixture.Launch(model.Nano))
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	j := w.MustJoin(t, text, fixture.NewMachine(t), "mine")
	in := nodeInput("mine")
	in.Epoch = w.Insight.ServerInfo().Epoch
	in.Instances = []model.InstanceReportInput{{Machine: i.Machine, Epoch: in.Epoch, ID: i.ID, Generation: 1, Status: model.Failed, Reason: "says a stranger"}}
	if _, err := w.RegisterJoined(t, j, in); err != nil {
		t.Fatal(err)
	}
	if got := fixture.WantStatus(t, w, i.ID, model.Provisioning); got.NodeUID != theirs.UID || w.Stats().Ignored != 1 {
		t.Errorf("%+v, %d ignored", got, w.Stats().Ignored)
	}
}
