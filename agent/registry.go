package agent

import (
	"context"
	"log/slog"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

// Registry has the methods of a registry that an agent needs. *client.Client implements it.
type Registry interface {
	RegisterNode(ctx context.Context, input model.RegisterNodeInput) (*client.Registration, error)
	Heartbeat(ctx context.Context, input model.HeartbeatInput) (*model.Beat, error)
	Assignments(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Assignments, error)
	Peers(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Peers, error)
	ReportInstances(ctx context.Context, input model.ReportInstancesInput) (remove []string, err error)
}

// final reports whether an error ends the agent, because it must not register again by itself or will never be
// accepted.
func final(err error) bool {
	switch model.CodeOf(err) {
	case model.Superseded, model.DuplicateIdentity, model.Forbidden:
		return true
	}
	return false
}

// hopeless reports whether a first registration failed for a reason that only a change of the agent's settings can
// solve.
func (a *Agent) hopeless(err error) bool {
	switch model.CodeOf(err) {
	case model.Invalid, model.AlreadyExists:
		return true
	case model.Unauthenticated:
		return a.o.Credentials == nil || a.o.OtherServer || !auth.IsOtherCluster(err)
	}
	return final(err)
}

// complaint logs failures of a repeated operation, and when it works again.
type complaint struct {
	*slog.Logger
	text string
	last string // the last error; empty: none
}

func (a *Agent) complaint(text string) *complaint {
	return &complaint{Logger: a.o.Logger.With("node", a.o.ID), text: text}
}

// log logs a new error as a warning, and repetitions for debugging only: a server can be down for days.
func (c *complaint) log(ctx context.Context, err error, pause time.Duration) {
	level := slog.LevelWarn
	if err.Error() == c.last {
		level = slog.LevelDebug
	}
	c.last = err.Error()
	c.Log(ctx, level, c.text, "err", err, "again_in", pause)
}

func (c *complaint) end() {
	if c.last != "" {
		c.Info("the server answers again", "over", c.text)
	}
	c.last = ""
}

// whenever calls ask each time that due is raised, and retries until it succeeds. It returns an error when the agent
// must stop.
func (a *Agent) whenever(ctx context.Context, due signal, failure string, ask func(context.Context) error) error {
	p, unknown, away := a.newPauses(), 0, a.complaint(failure)
	for due.wait(ctx) {
		err := ask(ctx)
		switch {
		case err == nil:
			p.reset()
			unknown = 0
			away.end()
			continue
		case ctx.Err() != nil:
			return nil
		case final(err):
			return err
		case a.refusedByOther(err):
			continue // registering raises due again
		case model.CodeOf(err) == model.UnknownNode:
			a.unknown() // registering raises due again
			if unknown++; unknown == 1 {
				continue
			}
		}
		pause := p.next(a.interval())
		away.log(ctx, err, pause)
		if !sleep(ctx, pause, nil) {
			return nil
		}
		due.raise()
	}
	return nil
}
