package exec

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/model"
)

// The limits of commands in instances.
const (
	maxExecs    = 64               // concurrent commands
	maxForwards = 256              // concurrent forwarded connections
	maxAttaches = 1024             // concurrent callers of ephemeral instances
	execAsk     = 10 * time.Second // for the caller to send its request, and for the agent to connect
	maxExecAsk  = 64 << 10         // size of the request in bytes
	// execSuspended is the maximum time for which the caller's process may be suspended while its machine still
	// responds.
	execSuspended = time.Hour
)

// Kind says what a session connects its caller with.
type Kind int

// The kinds of sessions.
const (
	InInstance Kind = iota // a command
	InService              // a command with the settings of a service
	ToPort                 // a TCP port of an instance
	ToVolume               // a tar file of a volume
	ToInstance             // the command of an ephemeral instance
)

// Sessions tracks the sessions of commands. A session connects a caller with an agent.
type Sessions struct {
	options Options

	mu       sync.Mutex
	sessions map[string]*execSession
	running  sync.WaitGroup
}

// New returns Sessions without a session.
func New(o Options) *Sessions { return &Sessions{options: o, sessions: map[string]*execSession{}} }

// execSession is the session of one command. An agent joins it once, with the session's id and the access key of the
// node. The session ends when the key of either side becomes invalid.
type execSession struct {
	kind  Kind
	by    model.Principal // the caller
	agent model.Principal // the agent; zero until it has joined
	node  model.NodeUID
	came  chan execAgent
	end   context.CancelCauseFunc
	flow  atomic.Bool // whether the caller supports ExecFlowProtocol
}

// execAgent is an agent that joins a session.
type execAgent struct {
	conn *websocket.Conn
	by   model.Principal
}

// These errors tell the caller that a session ended because an access key became invalid. They are sent in close
// frames, which are limited to 123 bytes.
var (
	ErrCallerExpelled = model.Errorf(model.Forbidden,
		"the access key was revoked, has expired or has a new secret: use a valid key")
	errAgentExpelled = model.Errorf(model.Unavailable,
		"the key of the instance's node was revoked, has expired or has a new secret")
)

// sessionLimit is a limit on concurrent sessions.
type sessionLimit struct {
	name string // in the details of the error
	most int
	what string
}

// limit returns the limit against which a kind counts. Connections and jobs count separately, so that a pool of them
// does not keep anybody from a shell.
func (k Kind) limit() sessionLimit {
	switch k {
	case ToPort:
		return sessionLimit{"forwards", maxForwards, "forwarded connections"}
	case ToInstance:
		return sessionLimit{"attaches", maxAttaches, "attached instances"}
	}
	return sessionLimit{"execs", maxExecs, "commands in instances"}
}

// checkLimit returns LIMIT if there is no room for a session. The caller holds the lock.
func (e *Sessions) checkLimit(kind Kind) error {
	limit, count := kind.limit(), 0
	for _, s := range e.sessions {
		if s.kind.limit() == limit {
			count++
		}
	}
	if count < limit.most {
		return nil
	}
	err := model.Errorf(model.Limit, "the limit of %d concurrent %s is reached: close some, or retry later",
		limit.most, limit.what)
	err.Details = map[string]any{"limit": limit.name}
	return err
}

// begin creates a session. It returns LIMIT if there are too many.
func (e *Sessions) begin(kind Kind, by model.Principal, end context.CancelCauseFunc) (string, *execSession, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkLimit(kind); err != nil {
		return "", nil, err
	}
	id := rand.Text()
	s := &execSession{kind: kind, by: by, came: make(chan execAgent, 1), end: end}
	e.sessions[id] = s
	e.running.Add(1)
	return id, s, nil
}

// expect sets the node whose agent may join the session.
func (e *Sessions) expect(s *execSession, node model.NodeUID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s.node = node
}

// bind sets the agent of a session, so that the session ends when the agent's key becomes invalid.
func (e *Sessions) bind(s *execSession, agent model.Principal) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s.agent = agent
}

// find returns a session that the agent may join, or nil.
func (e *Sessions) find(id string, p model.Principal) *execSession {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.sessions[id]
	if s == nil || s.node != "" && p.NodeUID != "" && p.NodeUID != s.node {
		return nil
	}
	return s
}

// handOver passes an agent's connection to its session, which then closes it. The session may have ended during the
// upgrade.
func (e *Sessions) handOver(id string, agent execAgent) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.sessions[id]
	if s == nil {
		return model.Errorf(model.NotFound, "the session has ended")
	}
	select {
	case s.came <- agent: // the channel has room for the first agent
		return nil
	default:
		return model.Errorf(model.Conflict, "another agent has already joined the session")
	}
}

func (e *Sessions) end(id string) {
	e.mu.Lock()
	s := e.sessions[id]
	delete(e.sessions, id)
	e.mu.Unlock()
	select {
	case late := <-s.came: // an agent that joined too late
		_ = late.conn.Close()
	default:
	}
	e.running.Done()
}

// Expel ends the sessions whose caller or agent is no longer admitted.
func (e *Sessions) Expel() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.sessions {
		switch {
		case !e.options.Admitted(s.by):
			s.end(ErrCallerExpelled)
		case !e.options.Admitted(s.agent):
			s.end(errAgentExpelled)
		}
	}
}

// Close ends all sessions and waits for them.
func (e *Sessions) Close() {
	e.mu.Lock()
	for _, s := range e.sessions {
		s.end(nil)
	}
	e.mu.Unlock()
	e.running.Wait()
}

// Registry finds the instance of a service, and audits refusals.
type Registry interface {
	AuditRefused(p model.Principal, err error)
	ExecInService(ctx context.Context, id model.ServiceID, request model.ExecRequest) (model.NodeUID, func(), error)
}

// Agents asks an agent to join a session.
type Agents interface {
	Exec(ctx context.Context, id model.InstanceID, request model.ExecRequest) (model.NodeUID, error)
	Attach(ctx context.Context, id model.InstanceID, session string) (model.NodeUID, error)
	Forward(ctx context.Context, id model.InstanceID, request model.ExecRequest) (model.NodeUID, error)
	TransferVolume(ctx context.Context, session string, transfer model.VolumeTransfer) (model.NodeUID, error)
}

// Options connect Sessions with the server. All are required.
type Options struct {
	Registry     Registry
	Agents       Agents
	Admitted     func(model.Principal) bool              // whether a key is still valid
	Ping         time.Duration                           // between keep-alives
	CheckOrigin  func(*http.Request) bool                // whether a page may open a WebSocket
	RefuseCaller func(http.ResponseWriter, error)        // responds to a caller that gets no session
	WriteError   func(http.ResponseWriter, *model.Error) // responds to an agent whose session does not exist
}
