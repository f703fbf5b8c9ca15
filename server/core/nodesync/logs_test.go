package nodesync_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The server fetches a log from the agent, and passes it on as valid text. The first piece says how many of the
// requested bytes the agent no longer has, and the last piece has the position from which to continue.
func TestInstanceLogs_ReturnsWhatTheAgentHasAsText(t *testing.T) {
	t.Parallel()
	longText := "x" + strings.Repeat("é", 50_000) // takes several answers, which end within a character
	// A position is the number of a start of the instance, and an offset in the log of that start.
	afterSevenBytes := new(model.LogPlace{Generation: 1, Offset: 7}.String())
	tests := []struct {
		name        string
		log         machineLog
		after       *string
		wantText    string
		wantSkipped int64
	}{
		{name: "an empty log", log: machineLog{Text: ""}, wantText: ""},
		{name: "a long log of two-byte characters", log: machineLog{Text: longText}, wantText: longText},
		{name: "invalid UTF-8", log: machineLog{Text: "a\xffb\x00c\n"}, wantText: "a\uFFFDb\x00c\n"},
		{name: "half a character at the end", log: machineLog{Text: "a\xc3"}, wantText: "a\uFFFD"},
		{name: "a log whose beginning was deleted", log: machineLog{Text: "0123456789", KeptFrom: 8}, wantText: "89"},
		{name: "from a position", log: machineLog{Text: "0123456789"}, after: afterSevenBytes, wantText: "789"},
		{
			name:        "from a position that was deleted",
			log:         machineLog{Text: "0123456789", KeptFrom: 9},
			after:       afterSevenBytes,
			wantText:    "9",
			wantSkipped: 2, // the bytes 7 and 8
		},
	}
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		instance := launchRunningInstance(t, node)
		agent := connectLogAgent(t, node)
		for _, test := range tests {
			agent.setLog(instance.Machine, test.log)

			pieces, err := readLog(server, model.InstanceLogsInput{ID: instance.ID, After: test.after})

			fixture.NoError(t, err)
			if got := pieces.text(); got != test.wantText {
				t.Errorf("%s: text = %.60q, want %.60q", test.name, got, test.wantText)
			}
			fixture.Equal(t, test.name+": skipped bytes", test.wantSkipped, pieces[0].Skipped)
			endOfLog := model.LogPlace{Generation: 1, Offset: int64(len(test.log.Text))}
			fixture.Equal(t, test.name+": position of the last piece", endOfLog.String(), pieces.last().Place)
			fixture.Equal(t, test.name+": the last piece is marked as the end", true, pieces.last().End)
		}
	})
}

// Each start of an instance has its own machine (container), which continues the log. Until the new machine exists, the
// agent answers with the log of the old one. A follower gets each line once.
func TestInstanceLogs_FollowsAcrossARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		instance := launchRunningInstance(t, node)
		agent := connectLogAgent(t, node)
		agent.setLog(instance.Machine, machineLog{Text: "one\n"})

		follower := followLog(t, server, model.InstanceLogsInput{ID: instance.ID})
		fixture.Equal(t, "at first", "one\n", follower.received().text())

		agent.setLog(instance.Machine, machineLog{Text: "one\ntwo\n"})
		fixture.Equal(t, "after more output", "one\ntwo\n", follower.received().text())

		restarted, _, err := server.Fleet.RestartInstance(fixture.Ctx, instance.ID)
		fixture.NoError(t, err)
		agent.setLog(restarted.Machine, machineLog{Text: "one\ntwo\nbye\n", Generation: 1})
		pieces := follower.received()
		fixture.Equal(t, "while the old machine stops", "one\ntwo\nbye\n", pieces.text())
		fixture.Equal(t, "the generation of its last words", 1, pieces.last().Generation)

		agent.setLog(restarted.Machine, machineLog{Text: "one\ntwo\nbye\nthree\n", FirstGeneration: 1})
		node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running})
		pieces = follower.received()
		fixture.Equal(t, "after the restart", "one\ntwo\nbye\nthree\n", pieces.text())
		if last := pieces.last(); last.Generation != restarted.Generation || last.Incomplete {
			t.Errorf("last piece = %+v, want the new generation, with nothing missing", last)
		}
	})
}

// With a tail of 0, a follower gets what is written after its request. The agent's first answer then has no output, and
// more output comes before the server asks again.
func TestInstanceLogs_FollowsFromTheFirstAnswerOn(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		atFirst *machineLog // nil: the node has not created the container yet
		later   string
	}{
		"a quiet log":            {atFirst: &machineLog{Text: "old\n"}, later: "old\nnew\n"},
		"a log that has ended":   {atFirst: &machineLog{Text: "old\n", HasEnded: true}, later: "old\nnew\n"},
		"a log that begins soon": {later: "new\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, fixture.Setup{})
				node := joinNode(t, server, firstRegistration("n1"))
				instance := server.Launch(t, fixture.Launch(model.Nano))
				agent := connectLogAgent(t, node)
				if test.atFirst != nil {
					agent.setLog(instance.Machine, *test.atFirst)
				}
				follower := followLog(t, server, model.InstanceLogsInput{ID: instance.ID, Tail: new(0)})

				agent.setLog(instance.Machine, machineLog{Text: test.later})
				node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running})

				fixture.Equal(t, "the output", "new\n", follower.received().text())
			})
		})
	}
}

// A follower with a tail of 0 learns its place before any output. So after a lost connection, it can resume without
// missing what was written meanwhile.
func TestInstanceLogs_AnEmptyTailHasAPlace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		instance := launchRunningInstance(t, node)
		agent := connectLogAgent(t, node)
		agent.setLog(instance.Machine, machineLog{Text: "old\n"})
		first := followLog(t, server, model.InstanceLogsInput{ID: instance.ID, Tail: new(0)}).received()
		if len(first) != 1 {
			t.Fatalf("pieces before any output = %+v, want one with the place", first)
		}

		agent.setLog(instance.Machine, machineLog{Text: "old\nmeanwhile\n"})
		resumed, err := readLog(server, model.InstanceLogsInput{ID: instance.ID, After: &first[0].Place})

		fixture.NoError(t, err)
		fixture.Equal(t, "the output after the place", "meanwhile\n", resumed.text())
	})
}

// Following a log ends without an error when the instance is terminated. After that, there is no log to read.
func TestInstanceLogs_FollowingEndsWithTheInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		instance := launchRunningInstance(t, node)
		agent := connectLogAgent(t, node)
		agent.setLog(instance.Machine, machineLog{Text: "one\n"})
		follower := followLog(t, server, model.InstanceLogsInput{ID: instance.ID})

		_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)
		fixture.NoError(t, err)
		// The node deletes the container with its log, and confirms the termination.
		agent.deleteLog(instance.Machine)
		node.reportNoInstances(t)

		fixture.NoError(t, <-follower.result)
		fixture.Equal(t, "the last piece is marked as the end", true, follower.received().last().End)
		_, err = readLog(server, model.InstanceLogsInput{ID: instance.ID})
		fixture.WantCode(t, err, model.NotFound)
	})
}

// A reader continues from a position after the instance was restarted twice. If a new log has begun since that position,
// as after a move, the reader gets the new log from its beginning, and the first piece is marked as incomplete.
func TestInstanceLogs_SaysThatOutputOfEarlierStartsIsMissing(t *testing.T) {
	t.Parallel()
	afterOne := model.LogPlace{Generation: 1, Offset: int64(len("one\n"))}
	tests := []struct {
		name           string
		log            machineLog
		wantText       string
		wantIncomplete bool
	}{
		{"the log has continued", machineLog{Text: "one\ntwo\nthree\n", FirstGeneration: 1}, "two\nthree\n", false},
		{"the second start began a log", machineLog{Text: "two\nthree\n", FirstGeneration: 2}, "two\nthree\n", true},
		{"the third start began a log", machineLog{Text: "three\n"}, "three\n", true},
	}
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		firstStart := launchRunningInstance(t, node)
		_, _, err := server.Fleet.RestartInstance(fixture.Ctx, firstStart.ID)
		fixture.NoError(t, err)
		thirdStart, _, err := server.Fleet.RestartInstance(fixture.Ctx, firstStart.ID)
		fixture.NoError(t, err)
		agent := connectLogAgent(t, node)
		for _, test := range tests {
			agent.setLog(thirdStart.Machine, test.log)

			pieces, err := readLog(server, model.InstanceLogsInput{ID: firstStart.ID, After: new(afterOne.String())})

			fixture.NoError(t, err)
			fixture.Equal(t, test.name+": text", test.wantText, pieces.text())
			fixture.Equal(t, test.name+": the first piece is incomplete", test.wantIncomplete, pieces[0].Incomplete)
			if last := pieces.last(); !last.End || last.Incomplete {
				t.Errorf("%s: last piece = %+v, want it marked as the end, and not as incomplete", test.name, last)
			}
		}
	})
}

// A request is checked before the agent is asked. A valid one is UNAVAILABLE while the agent is not connected.
func TestInstanceLogs_RefusesInvalidRequestsAndNeedsAnAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	// The node is registered, but its agent never opens the connection over which the server asks for logs.
	id := launchRunningInstance(t, joinNode(t, server, firstRegistration("n1"))).ID
	nextGeneration := model.LogPlace{Generation: 2}.String() // the instance is still in its first start
	type request = model.InstanceLogsInput
	for _, test := range []struct {
		name     string
		request  request
		wantCode model.Code
	}{
		{name: "an unknown instance", request: request{ID: "i-99"}, wantCode: model.NotFound},
		{name: "a negative tail", request: request{ID: id, Tail: new(-1)}, wantCode: model.Invalid},
		{name: "a malformed position", request: request{ID: id, After: new("x")}, wantCode: model.Invalid},
		{name: "a position in the future", request: request{ID: id, After: &nextGeneration}, wantCode: model.Invalid},
		{name: "reading without an agent", request: request{ID: id}, wantCode: model.Unavailable},
		{name: "following without an agent", request: request{ID: id, Follow: true}, wantCode: model.Unavailable},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := readLog(server, test.request)

			fixture.WantCode(t, err, test.wantCode)
		})
	}
}

// A node serves a limited number of readers. A follower fails when the agent disconnects, and then no longer counts.
func TestInstanceLogs_LimitsTheReadersOfANode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Opts: core.Options{LogReadersPerNode: 1}})
		node := joinNode(t, server, firstRegistration("n1"))
		instance := launchRunningInstance(t, node)
		agent := connectLogAgent(t, node)
		agent.setLog(instance.Machine, machineLog{Text: "one\n"})
		follower := followLog(t, server, model.InstanceLogsInput{ID: instance.ID}) // takes the only place

		_, err := readLog(server, model.InstanceLogsInput{ID: instance.ID})
		fixture.WantCode(t, err, model.Limit)

		agent.disconnect()
		fixture.WantCode(t, <-follower.result, model.Unavailable)
		_, err = readLog(server, model.InstanceLogsInput{ID: instance.ID})
		fixture.WantCode(t, err, model.Unavailable) // no longer LIMIT
	})
}

// An agent receives the server's requests over a connection that it opens. The incarnation counts the starts of an
// agent, and only the start that has registered last may connect.
func TestAgentRequests_RefusesAnAgentThatIsNotRegistered(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	for _, test := range []struct {
		name        string
		uid         model.NodeUID
		incarnation int64
		wantCode    model.Code
	}{
		{name: "an unknown node", uid: "n-0", incarnation: node.Incarnation, wantCode: model.UnknownNode},
		{name: "an earlier start", uid: node.UID, incarnation: node.Incarnation - 1, wantCode: model.Superseded},
		{name: "a later start", uid: node.UID, incarnation: node.Incarnation + 1, wantCode: model.UnknownNode},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := server.AgentCalls.AgentRequests(fixture.Ctx, test.uid, test.incarnation, nil)

			fixture.WantCode(t, err, test.wantCode)
		})
	}
}

// A node has one connection for requests. A new one ends the previous one with CONFLICT, and lasts until its agent
// closes it.
func TestAgentRequests_ANewConnectionReplacesThePreviousOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		previous := connectLogAgent(t, node)

		next := connectLogAgent(t, node)
		fixture.WantCode(t, <-previous.connectionEnded, model.Conflict)

		next.disconnect()
		if err := <-next.connectionEnded; !errors.Is(err, context.Canceled) {
			t.Errorf("the new connection has ended with %v, want %v", err, context.Canceled)
		}
	})
}

// The reader may have left before the agent answers. That is no error: the agent learns that nobody wants the answer.
func TestAnswerAgentRequest_SaysThatNobodyWaits(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	const unknownRequest = 77

	answer := model.AgentAnswerInput{UID: node.UID, Incarnation: node.Incarnation, ID: unknownRequest}
	wanted, err := server.AgentCalls.AnswerAgentRequest(fixture.Ctx, answer)

	fixture.NoError(t, err)
	fixture.Equal(t, "the answer is wanted", false, wanted)
}

// One answer carries at most MaxLogData bytes of a log.
func TestAnswerAgentRequest_RefusesTooMuchData(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	const size = model.MaxLogData + 1

	answer := model.AgentAnswerInput{UID: node.UID, Data: make([]byte, size), End: size}
	_, err := server.AgentCalls.AnswerAgentRequest(fixture.Ctx, answer)

	fixture.WantCode(t, err, model.Invalid)
}

// machineLog is what an agent has of the output of one machine.
type machineLog struct {
	Text     string // all that the machine has printed
	KeptFrom int64  // the bytes before this offset were deleted
	HasEnded bool   // the machine will print no more

	Generation, FirstGeneration int64 // as in model.AgentAnswerInput
}

// logAgent answers the server's requests for logs.
type logAgent struct {
	disconnect      context.CancelFunc
	connectionEnded chan error

	mu   sync.Mutex
	logs map[string]machineLog // by machine
}

// connectLogAgent opens a node's connection for requests, at most until the test ends. It must be called under
// synctest.
func connectLogAgent(t *testing.T, node *fakeNode) *logAgent {
	connection, disconnect := context.WithCancel(fixture.UntilEnd(t))
	agent := &logAgent{disconnect: disconnect, connectionEnded: make(chan error, 1), logs: map[string]machineLog{}}
	answerRequest := func(request *model.AgentRequest) error {
		answer := agent.answer(request.Log)
		answer.UID, answer.Incarnation, answer.ID = node.UID, node.Incarnation, request.ID
		if _, err := node.server.AgentCalls.AnswerAgentRequest(fixture.Ctx, answer); err != nil {
			t.Errorf("answer: %v", err)
		}
		return nil
	}
	var connected sync.WaitGroup
	connected.Go(func() {
		agent.connectionEnded <- node.server.AgentCalls.AgentRequests(connection, node.UID, node.Incarnation, answerRequest)
	})
	t.Cleanup(connected.Wait)
	synctest.Wait()
	return agent
}

func (a *logAgent) setLog(machine string, log machineLog) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.logs[machine] = log
}

func (a *logAgent) deleteLog(machine string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.logs, machine)
}

func (a *logAgent) answer(request *model.LogRequest) model.AgentAnswerInput {
	a.mu.Lock()
	defer a.mu.Unlock()
	log, exists := a.logs[request.Machine]
	if !exists {
		return model.AgentAnswerInput{Code: new(model.NotFound), Message: "there is no machine"}
	}
	from := max(request.Offset, log.KeptFrom)
	if request.Offset < 0 && request.Tail == 0 { // the only tail that these tests ask for
		from = int64(len(log.Text))
	}
	data := log.Text[from:min(len(log.Text), int(from)+request.Limit)]
	return model.AgentAnswerInput{
		Offset: from,
		Data:   []byte(data),
		End:    int64(len(log.Text)),
		Ended:  log.HasEnded && data == "",

		Generation: log.Generation, FirstGeneration: log.FirstGeneration,
	}
}

type logPieces []model.LogPiece

func (pieces logPieces) text() string {
	var text strings.Builder
	for _, piece := range pieces {
		text.WriteString(piece.Text)
	}
	return text.String()
}

func (pieces logPieces) last() model.LogPiece { return pieces[len(pieces)-1] }

// readLog calls InstanceLogs, and collects the pieces until it returns.
func readLog(server *fixture.Server, input model.InstanceLogsInput) (pieces logPieces, err error) {
	err = server.AgentCalls.InstanceLogs(fixture.Ctx, input, func(piece *model.LogPiece) error {
		pieces = append(pieces, *piece)
		return nil
	})
	return pieces, err
}

// logFollower is a call of InstanceLogs with Follow, in the background.
type logFollower struct {
	result chan error

	mu     sync.Mutex
	pieces logPieces
}

// followLog follows the log of an instance, at most until the test ends. It must be called under synctest.
func followLog(t *testing.T, server *fixture.Server, input model.InstanceLogsInput) *logFollower {
	input.Follow = true
	follower := &logFollower{result: make(chan error, 1)}
	collect := func(piece *model.LogPiece) error {
		follower.mu.Lock()
		defer follower.mu.Unlock()
		follower.pieces = append(follower.pieces, *piece)
		return nil
	}
	ctx := fixture.UntilEnd(t)
	var following sync.WaitGroup
	following.Go(func() {
		follower.result <- server.AgentCalls.InstanceLogs(ctx, input, collect)
	})
	t.Cleanup(following.Wait)
	synctest.Wait()
	return follower
}

// received gives the server time to ask the agent again, and returns all pieces so far.
func (f *logFollower) received() logPieces {
	synctest.Sleep(2 * time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.pieces)
}

func TestForward_NeedsANewAgent(t *testing.T) {
	t.Parallel()
	w, _, i, _ := fixture.OpenWithLogs(t, core.Options{})
	_, err := w.AgentCalls.Forward(fixture.Ctx, i.ID, model.ExecRequest{Session: "s", Port: 80})
	fixture.WantText(t, err, "lacks the feature app-sessions")
}
