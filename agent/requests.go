package agent

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/agentport"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

// Requests is an optional ability of a Registry: over a permanent connection, the agent receives the registry's
// questions about the node, and answers them. *client.Client implements it.
type Requests interface {
	// AgentRequests calls each for every request until the connection is lost.
	AgentRequests(ctx context.Context, uid model.NodeUID, incarnation int64, each func(model.AgentRequest)) error
	AnswerAgentRequest(ctx context.Context, input model.AgentAnswerInput) (wanted bool, err error)
}

// Sessions is an optional ability of a Registry: it connects the streams of commands.
type Sessions interface {
	// ServeExec connects to a session, calls run to run its command, and returns after the command has ended.
	ServeExec(ctx context.Context, session string, run func(context.Context, client.ExecStreams) model.ExecExited) error
}

const (
	// maxRequests is the maximum number of requests that are handled at a time. Others wait.
	maxRequests = 64
	// logWait is the maximum time that a request waits for new output. Then the registry asks again.
	logWait = 10 * time.Second
	// The first and the longest pause between two reads of a log that a request waits for.
	firstLook, longestLook = 50 * time.Millisecond, 200 * time.Millisecond
)

// attend receives and answers the registry's requests. It connects when the node has registered, and after each loss of
// the connection. It does nothing if the registry or the driver lacks the ability.
func (a *Agent) attend(ctx context.Context) error {
	registry, ok := a.o.Registry.(Requests)
	logs, able := a.o.Driver.(driver.Logs)
	if !ok || !able {
		return nil
	}
	return a.whenever(ctx, a.attendDue, "no connection for the server's requests", func(ctx context.Context) error {
		return a.attendOnce(ctx, registry, logs)
	})
}

// attendOnce handles one connection. If a connection is lost after more than an interval of heartbeats, that is no
// failure, and the agent connects again at once.
func (a *Agent) attendOnce(ctx context.Context, registry Requests, logs driver.Logs) error {
	is, _ := a.identity()
	if is.UID == "" || !a.isRegistered() {
		return nil // registering raises attendDue
	}
	began := time.Now()
	var work errgroup.Group
	work.SetLimit(maxRequests)
	connected, hangUp := context.WithCancel(ctx)
	defer hangUp()
	a.mu.Lock()
	a.state.hangUp = hangUp
	a.mu.Unlock()
	err := registry.AgentRequests(connected, is.UID, is.Incarnation, func(request model.AgentRequest) {
		if request.ID == agentport.NudgeID {
			a.fetchDue.Raise()
			return
		}
		work.Go(func() error {
			answer := a.answerTo(ctx, logs, request)
			answer.UID, answer.Incarnation, answer.ID = is.UID, is.Incarnation, request.ID
			if _, err := registry.AnswerAgentRequest(ctx, answer); err != nil && ctx.Err() == nil {
				a.o.Logger.Debug("an answer was lost; the server repeats the request", "node", a.o.ID, "err", err)
			}
			return nil
		})
	})
	_ = work.Wait() // they return no errors
	if ctx.Err() == nil && connected.Err() != nil {
		return nil // the node registers again, which raises attendDue
	}
	if ctx.Err() == nil && model.CodeOf(err) == model.Unavailable && time.Since(began) > a.interval() {
		a.attendDue.Raise()
		return nil
	}
	if model.CodeOf(err) == model.Forbidden {
		return a.dismissed(ctx, err)
	}
	return err
}

// dismissed returns the error for a connection that the registry has ended with FORBIDDEN. A heartbeat finds out
// whether the key has become invalid: its error contains the next step, for which the registry's farewell has no room.
func (a *Agent) dismissed(ctx context.Context, farewell error) error {
	err := a.beatOnce(ctx)
	joined := a.o.Credentials != nil
	switch {
	case joined && auth.IsOtherCluster(err):
		return err
	case model.CodeOf(err) == model.Unauthenticated:
		return model.Errorf(model.Forbidden, "%w", err)
	case joined && err != nil:
		return err
	case joined: // the key is valid: a server with another database refused it for a moment
		return model.Errorf(model.Unavailable, "%w", farewell)
	}
	return farewell
}

// answerTo handles a request and returns the answer.
func (a *Agent) answerTo(ctx context.Context, logs driver.Logs, request model.AgentRequest) model.AgentAnswerInput {
	switch {
	case request.Check != nil:
		return a.answerCheck(*request.Check)
	case request.Exec != nil:
		return a.answerExec(ctx, *request.Exec)
	case request.AppLog != nil:
		return a.answerAppLog(ctx, *request.AppLog)
	case request.Fill != nil:
		return answerOrError(a.volumes.AnswerFill(*request.Fill))
	case request.FillState != nil:
		return answerOrError(a.volumes.AnswerFillState(*request.FillState))
	case request.Probe != nil:
		return answerOrError(a.traffic.AnswerProbe(ctx, *request.Probe))
	case request.Log == nil:
		return unanswered(model.Invalid, "this agent does not support the request: upgrade it")
	}
	part, err := readLog(ctx, logs, *request.Log)
	if errors.Is(err, driver.ErrNotFound) {
		return unanswered(model.NotFound, "there is no machine "+model.Printable(request.Log.Machine, 80))
	}
	if err != nil {
		a.o.Logger.Error("a log cannot be read", "node", a.o.ID, "machine", request.Log.Machine, "err", err)
		return unanswered(model.Internal, model.Storable(err.Error(), 1000))
	}
	return model.AgentAnswerInput{Offset: part.Offset, Data: part.Data, End: part.End, Ended: part.Ended}
}

func (a *Agent) answerCheck(request model.CheckRequest) model.AgentAnswerInput {
	if err := a.services.ReportCheck(request); err != nil {
		return unanswered(model.CodeOf(err), model.Printable(err.Error(), 1000))
	}
	return model.AgentAnswerInput{}
}

// answerExec accepts a command, which then runs in the background.
func (a *Agent) answerExec(ctx context.Context, request model.ExecRequest) model.AgentAnswerInput {
	if _, ok := a.o.Registry.(Sessions); !ok {
		return unanswered(model.Invalid, "this agent cannot connect a command's streams")
	}
	if _, ok := a.o.Driver.(driver.Exec); !ok && request.Transfer == nil {
		return unanswered(model.Invalid, "this node cannot run commands in instances")
	}
	a.sessions.Go(func() { a.run(ctx, request) })
	return model.AgentAnswerInput{}
}

// answerOrError returns the answer, or else one with the code and the message of err.
func answerOrError(answer model.AgentAnswerInput, err error) model.AgentAnswerInput {
	if err != nil {
		return unanswered(model.CodeOf(err), err.Error())
	}
	return answer
}

func unanswered(code model.Code, message string) model.AgentAnswerInput {
	return model.AgentAnswerInput{Code: &code, Message: message}
}

// readLog reads a part of a log. If the request says so, it waits up to logWait for output.
func readLog(ctx context.Context, logs driver.Logs, r model.LogRequest) (driver.LogPart, error) {
	read := driver.LogRead{Offset: r.Offset, Tail: r.Tail, Limit: max(1, min(r.Limit, model.MaxLogData))}
	looks := delay.Backoff{First: firstLook, Max: longestLook}
	until := time.Now().Add(logWait)
	for {
		part, err := readPart(ctx, logs, r, read)
		if err != nil || len(part.Data) > 0 || part.Ended || !r.Wait || time.Now().After(until) ||
			!delay.Sleep(ctx, looks.Next()) {
			return part, err
		}
		read.Offset = part.Offset // a tail is resolved only once
	}
}

// readPart reads a part of the log of a machine, or of a process in it.
func readPart(ctx context.Context, logs driver.Logs, r model.LogRequest, read driver.LogRead) (driver.LogPart, error) {
	if r.Process == "" {
		return logs.ReadLog(ctx, r.Machine, read)
	}
	processes, ok := logs.(driver.ProcessLogs)
	if !ok {
		return driver.LogPart{}, driver.ErrNotFound
	}
	return processes.ReadProcessLog(ctx, driver.ProcessRef{Machine: r.Machine, Name: r.Process}, read)
}
