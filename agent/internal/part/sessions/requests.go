package sessions

import (
	"context"
	"errors"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/model"
)

const (
	// maxRequests is the maximum number of requests that are handled at a time. Others wait.
	maxRequests = 64
	// logWait is the maximum time that a request waits for new output. Then the registry asks again.
	logWait = 10 * time.Second
	// The first and the longest pause between two reads of a log that a request waits for.
	firstLook, longestLook = 50 * time.Millisecond, 200 * time.Millisecond
)

// serveRequests receives and answers the registry's requests. It connects when the node has registered, and after each
// loss of the connection. It does nothing if the registry or the driver lacks the ability.
func (p *Part) serveRequests(ctx context.Context) {
	logs, able := p.o.Driver.(driver.Logs)
	if p.o.Requests == nil || !able {
		return
	}
	p.node.RunWhenDue(ctx, p.connectDue, "no connection for the server's requests", func(ctx context.Context) error {
		return p.serveConnection(ctx, logs)
	})
}

// serveConnection handles one connection. If a connection is lost after more than an interval of heartbeats, that is
// no failure, and the agent connects again at once.
func (p *Part) serveConnection(ctx context.Context, logs driver.Logs) error {
	uid, incarnation := p.node.Identity()
	if uid == "" || !p.node.IsRegistered() {
		return nil // registering raises connectDue
	}
	began := time.Now()
	var work errgroup.Group
	work.SetLimit(maxRequests)
	connected, hangUp := context.WithCancel(ctx)
	defer hangUp()
	p.mu.Lock()
	p.hangUp, p.openedAt, p.isLost = hangUp, began, false
	p.mu.Unlock()
	err := p.o.Requests.AgentRequests(connected, uid, incarnation, func(request model.AgentRequest) {
		if request.ID == agentport.NudgeID {
			p.node.TriggerFetch()
			return
		}
		work.Go(func() error {
			answer := p.answerTo(ctx, logs, request)
			answer.UID, answer.Incarnation, answer.ID = uid, incarnation, request.ID
			if _, err := p.o.Requests.AnswerAgentRequest(ctx, answer); err != nil && ctx.Err() == nil {
				p.o.Logger.Debug("an answer was lost; the server repeats the request", "node", p.o.ID, "err", err)
			}
			return nil
		})
	})
	p.mu.Lock()
	p.isLost = true
	p.mu.Unlock()
	_ = work.Wait() // they return no errors
	if ctx.Err() == nil && connected.Err() != nil {
		return nil // the node registers again, which raises connectDue
	}
	if ctx.Err() == nil && model.CodeOf(err) == model.Unavailable && time.Since(began) > p.node.Interval() {
		p.connectDue.Raise()
		return nil
	}
	if model.CodeOf(err) == model.Forbidden {
		return p.node.ExplainRefusal(ctx, err)
	}
	return err
}

// answerTo handles a request and returns the answer.
func (p *Part) answerTo(ctx context.Context, logs driver.Logs, request model.AgentRequest) model.AgentAnswerInput {
	switch {
	case request.Check != nil:
		return p.answerCheck(*request.Check)
	case request.Exec != nil:
		return p.answerExec(ctx, *request.Exec)
	case request.AppLog != nil:
		return p.answerAppLog(ctx, *request.AppLog)
	case request.Fill != nil:
		return answerOrError(p.o.Volumes.AnswerFill(*request.Fill))
	case request.FillState != nil:
		return answerOrError(p.o.Volumes.AnswerFillState(*request.FillState))
	case request.Probe != nil:
		return answerOrError(p.o.Traffic.AnswerProbe(ctx, *request.Probe))
	case request.Log == nil:
		return unanswered(model.Invalid, "this agent does not support the request: upgrade it")
	}
	return p.answerLog(ctx, logs, *request.Log)
}

// answerLog reads a log. During a restart, or after a start that failed, the requested machine does not exist, and
// another generation on its disk has the log.
func (p *Part) answerLog(ctx context.Context, logs driver.Logs, r model.LogRequest) model.AgentAnswerInput {
	generation := int64(0) // the requested one
	part, err := p.readLog(ctx, logs, r)
	if !r.AcrossStarts {
		part.FirstGeneration = 0
	} else if errors.Is(err, driver.ErrNotFound) {
		if other := p.newestOnDiskOf(ctx, r.Machine); other.Machine != "" && other.Machine != r.Machine {
			r.Machine, generation = other.Machine, other.Generation
			part, err = p.readLog(ctx, logs, r)
		}
	}
	if errors.Is(err, driver.ErrNotFound) {
		return unanswered(model.NotFound, "there is no container "+model.Printable(r.Machine, 80))
	}
	if err != nil {
		p.o.Logger.Error("a log cannot be read", "node", p.o.ID, "machine", r.Machine, "err", err)
		return unanswered(model.Internal, model.Storable(err.Error(), 1000))
	}
	return model.AgentAnswerInput{
		Offset: part.Offset, Data: part.Data, End: part.End, Ended: part.Ended,
		Generation: generation, FirstGeneration: part.FirstGeneration,
	}
}

// newestOnDiskOf returns the newest machine that has the disk of a named one, or the zero value.
func (p *Part) newestOnDiskOf(ctx context.Context, machine string) (newest driver.Spec) {
	all, _ := p.o.Driver.List(ctx) // after an error, the log counts as missing
	for _, m := range all {
		if strings.HasPrefix(machine, m.Spec.Disk+"-") && m.Spec.Generation > newest.Generation {
			newest = m.Spec
		}
	}
	return newest
}

func (p *Part) answerCheck(request model.CheckRequest) model.AgentAnswerInput {
	if err := p.o.Services.ReportCheck(request); err != nil {
		return unanswered(model.CodeOf(err), model.Printable(err.Error(), 1000))
	}
	return model.AgentAnswerInput{}
}

// answerExec accepts a command, which then runs in the background.
func (p *Part) answerExec(ctx context.Context, request model.ExecRequest) model.AgentAnswerInput {
	if p.o.Streams == nil {
		return unanswered(model.Invalid, "this agent cannot connect a command's streams")
	}
	if _, ok := p.o.Driver.(driver.Exec); !ok && request.Transfer == nil {
		return unanswered(model.Invalid, "this node cannot run commands in instances")
	}
	p.sessions.Go(func() { p.serveSession(ctx, request) })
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
