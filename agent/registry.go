package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Registry has the methods of a registry that an agent needs. *client.Client implements it.
type Registry interface {
	RegisterNode(ctx context.Context, input model.RegisterNodeInput) (*client.Registration, error)
	Heartbeat(ctx context.Context, input model.HeartbeatInput) (*model.Beat, error)
	Assignments(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Assignments, error)
	Peers(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Peers, error)
	ReportInstances(ctx context.Context, input model.ReportInstancesInput) (remove []string, err error)
}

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

// isFatal reports whether an error ends the agent, because it must not register again by itself or will never be
// accepted.
func isFatal(err error) bool {
	switch model.CodeOf(err) {
	case model.Superseded, model.DuplicateIdentity, model.Forbidden:
		return true
	}
	return false
}

// isMisconfigured reports whether a first registration failed for a reason that only a change of the agent's settings
// can solve.
func (a *Agent) isMisconfigured(err error) bool {
	switch model.CodeOf(err) {
	case model.Invalid, model.AlreadyExists:
		return true
	case model.Unauthenticated:
		return a.options.Credentials == nil || a.options.OtherServer || !auth.IsOtherCluster(err)
	}
	return isFatal(err)
}

func (a *Agent) newFailureLog(text string) *loop.FailureLog {
	return loop.NewFailureLog(a.log, text)
}

// runWhenDue runs call each time that due is raised, and retries until it succeeds. It returns an error when the agent
// must stop.
func (a *Agent) runWhenDue(
	ctx context.Context, due loop.Signal, failure string, call func(context.Context) error,
) error {
	retry := loop.NewPauses(a.options.Random)
	unknownNodeErrors := 0
	failures := a.newFailureLog(failure)
	for due.Wait(ctx) {
		err := call(ctx)
		switch {
		case err == nil:
			retry.Reset()
			unknownNodeErrors = 0
			failures.LogRecovery()
			continue
		case ctx.Err() != nil:
			return nil
		case isFatal(err):
			return err
		case a.refusedByOther(err):
			continue // registering raises due again
		case model.CodeOf(err) == model.UnknownNode:
			a.triggerRegistration() // registering raises due again
			unknownNodeErrors++
			if unknownNodeErrors == 1 {
				continue
			}
		}
		pause := min(retry.Next(), a.interval())
		failures.LogFailure(ctx, err, pause)
		if !delay.Sleep(ctx, pause) {
			return nil
		}
		due.Raise()
	}
	return nil
}
