package sessions

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/keptlog"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// Node is the rest of the agent.
type Node interface {
	// Identity returns how the server knows this agent. uid is empty before the node's first registration.
	Identity() (uid model.NodeUID, incarnation int64)
	// IsRegistered reports whether the server knows this incarnation.
	IsRegistered() bool
	// Assignments returns the last assignments; nil: there are none yet.
	Assignments() (desired *model.Assignments, fetched time.Time)
	// Wants reports whether a machine should run, according to the last assignments.
	Wants(machine string) bool
	// Interval returns the time between heartbeats.
	Interval() time.Duration
	// TriggerFetch has the assignments fetched.
	TriggerFetch()
	// ExplainRefusal returns the error for a connection that the server has ended with FORBIDDEN.
	ExplainRefusal(ctx context.Context, refusal error) error
	// RunWhenDue calls ask each time that due is raised, with retries, until ctx ends. A final error ends the agent.
	RunWhenDue(ctx context.Context, due loop.Signal, failure string, ask func(context.Context) error)
}

// Requests is agent.Requests.
type Requests interface {
	AgentRequests(ctx context.Context, uid model.NodeUID, incarnation int64, each func(model.AgentRequest)) error
	AnswerAgentRequest(ctx context.Context, input model.AgentAnswerInput) (wanted bool, err error)
}

// Streams is agent.Sessions.
type Streams interface {
	ServeExec(ctx context.Context, session string, run func(context.Context, client.ExecStreams) model.ExecExited) error
}

// Services handles the requests about services, as deploy.Manager does.
type Services interface {
	PrepareCommand(ctx context.Context, id model.ServiceID, spec *driver.ExecSpec, notes io.Writer) error
	ReportCheck(request model.CheckRequest) error
}

// Volumes handles the requests about volumes. The server gets the errors of its answers unchanged.
type Volumes interface {
	AnswerFill(check model.FillCheck) (model.AgentAnswerInput, error)
	AnswerFillState(request model.FillStateRequest) (model.AgentAnswerInput, error)
	ServeTransfer(ctx context.Context, t model.VolumeTransfer, s client.ExecStreams) (driver.Exit, error)
}

// Traffic examines connections. The server gets its errors unchanged.
type Traffic interface {
	AnswerProbe(ctx context.Context, request model.ProbeRequest) (model.AgentAnswerInput, error)
}

// Options configures a Part. All fields but Requests and Streams are required.
type Options struct {
	ID       model.NodeID
	StateDir string
	Driver   driver.Driver
	Requests Requests
	Streams  Streams
	Services Services
	Volumes  Volumes
	Traffic  Traffic
	Logger   *slog.Logger
}

// Part has the connection for the server's requests, and the sessions in progress.
type Part struct {
	node       Node
	o          Options
	connectDue loop.Signal
	sessions   sync.WaitGroup
	keptLogs   *keptlog.Store

	mu       sync.Mutex
	hangUp   func()    // closes the connection; nil: there is none
	openedAt time.Time // of the last connection
	isLost   bool      // that connection has ended
	// machineChanged is closed and replaced when a machine, its assignment or its caller may have changed.
	machineChanged chan struct{}
	callers        map[string]*caller // by machine
}

// New returns a Part. Run starts its work.
func New(node Node, o Options) *Part {
	return &Part{
		node:           node,
		o:              o,
		connectDue:     loop.NewSignal(),
		keptLogs:       keptlog.New(o.StateDir, model.EphemeralLogTTL),
		machineChanged: make(chan struct{}),
		callers:        map[string]*caller{},
	}
}

// Run answers requests and trims logs until ctx ends. It returns nil after all sessions have ended.
func (p *Part) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { p.serveRequests(ctx) })
	loops.Go(func() { p.trimAppLogs(ctx) })
	loops.Go(func() { p.keptLogs.Run(ctx) })
	loops.Wait()
	p.sessions.Wait()
	return nil
}

// NoteRegistration has the connection for requests opened. Call it after each registration.
func (p *Part) NoteRegistration() { p.connectDue.Raise() }

// HangUp closes the connection for requests until the next registration.
func (p *Part) HangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hangUp != nil {
		p.hangUp()
	}
}

// LastInterruption returns the last time at which there was no connection for requests.
func (p *Part) LastInterruption() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isLost {
		return time.Now()
	}
	return p.openedAt
}
