package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/keepalive"
	"github.com/muster-cloud/muster/model"
)

// The limits of commands in instances.
const (
	maxExecs    = 64               // concurrent commands
	maxForwards = 256              // concurrent forwarded connections
	execAsk     = 10 * time.Second // for the caller to send its request, and for the agent to connect
	maxExecAsk  = 64 << 10         // size of the request in bytes
	// execSuspended is the maximum time for which the caller's process may be suspended while its machine still
	// responds.
	execSuspended = time.Hour
)

// sessionKind says what a session connects its caller with.
type sessionKind int

const (
	inInstance sessionKind = iota // a command
	inService                     // a command with the settings of a service
	toPort                        // a TCP port of an instance
	toVolume                      // a tar file of a volume
)

// execs tracks the sessions of commands. A session connects a caller with an agent.
type execs struct {
	mu       sync.Mutex
	sessions map[string]*execSession
	running  sync.WaitGroup
}

// execSession is the session of one command. An agent joins it once, with the session's id and the access key of the
// node. The session ends when the key of either side becomes invalid.
type execSession struct {
	kind  sessionKind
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
	errCallerExpelled = model.Errorf(model.Forbidden,
		"the access key was revoked, has expired or has a new secret: use a valid key")
	errAgentExpelled = model.Errorf(model.Unavailable,
		"the key of the instance's node was revoked, has expired or has a new secret")
)

// exec serves the caller of a session as a WebSocket. The first message has the request, all others are its streams.
func (t *term) exec(kind sessionKind) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
		defer cancel(nil)
		p := model.PrincipalOf(r.Context())
		defer atExpiry(p, func() { cancel(errCallerExpelled) })()
		id, session, err := t.execs.begin(kind, p, cancel)
		if err != nil {
			refuseCaller(w, err)
			return
		}
		defer t.execs.end(id)
		caller, err := t.upgradeExec(w, r, execSuspended, model.ExecFlowProtocol, model.ExecProtocol)
		if err != nil {
			return // upgradeExec has responded
		}
		defer func() { _ = caller.Close() }()
		session.flow.Store(caller.Subprotocol() == model.ExecFlowProtocol)
		target := cmp.Or(r.PathValue("instance"), r.PathValue("service"), r.PathValue("volume"))
		if err := t.execOver(ctx, target, id, session, caller); err != nil {
			t.registry.AuditRefused(p, err)
			farewell(caller, err)
		}
	})
}

// endedByKey returns the error for the caller if an invalid access key ended ctx, else nil.
func endedByKey(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, errCallerExpelled) || errors.Is(cause, errAgentExpelled) {
		return cause
	}
	return nil
}

// atExpiry calls f when the access key of a principal expires, unless stop is called before.
func atExpiry(p model.Principal, f func()) (stop func()) {
	if p.Expires.IsZero() {
		return func() {}
	}
	timer := time.AfterFunc(time.Until(p.Expires), f)
	return func() { timer.Stop() }
}

// execOver requests a connection from the agent and relays messages between it and the caller.
func (t *term) execOver(ctx context.Context, target, id string, session *execSession, caller *websocket.Conn) error {
	request, err := readExecRequest(caller)
	if err != nil {
		return err
	}
	request.Session = id
	asked, cancel := context.WithTimeout(ctx, execAsk)
	defer cancel()
	node, release, err := t.askAgent(asked, session.kind, target, request)
	if release != nil {
		defer release()
	}
	if ended := endedByKey(ctx); ended != nil {
		return ended
	}
	if err != nil {
		return err
	}
	t.execs.expect(session, node)
	select {
	case agent := <-session.came:
		defer atExpiry(agent.by, func() { session.end(errAgentExpelled) })()
		t.execs.bind(session, agent.by)
		t.execs.expel(t.registry.Admitted) // the key may have become invalid before bind
		join(ctx, &execPeer{Conn: caller}, &execPeer{Conn: agent.conn}, t.options.ping())
		return nil
	case <-asked.Done():
		if ended := endedByKey(ctx); ended != nil {
			return ended
		}
		return model.Errorf(model.Unavailable,
			"the agent did not connect the command's streams within %s: try again", execAsk)
	}
}

// askAgent asks the agent of an instance or service to join a session. release, unless nil, is for the session's end.
func (t *term) askAgent(
	ctx context.Context, kind sessionKind, target string, request model.ExecRequest,
) (node model.NodeUID, release func(), err error) {
	switch kind {
	case inService:
		return t.registry.ExecInService(ctx, model.ServiceID(target), request)
	case toVolume:
		transfer := *cmp.Or(request.Transfer, &model.VolumeTransfer{})
		transfer.Volume = target
		node, err = t.registry.TransferVolume(ctx, request.Session, transfer)
	case toPort:
		node, err = t.registry.Forward(ctx, model.InstanceID(target), request.Session, request.Port)
	default:
		node, err = t.registry.Exec(ctx, model.InstanceID(target), request)
	}
	return node, nil, err
}

func readExecRequest(caller *websocket.Conn) (request model.ExecRequest, err error) {
	caller.SetReadLimit(maxExecAsk)
	_ = caller.SetReadDeadline(time.Now().Add(execAsk))
	if err := caller.ReadJSON(&request); err != nil {
		return request, model.Errorf(model.Invalid,
			"the first message must be the request as JSON, with the command to run")
	}
	return request, nil
}

// execAgent accepts the connection of an agent for the streams of a command: GET /exec/sessions/{session}.
func (t *term) execAgent() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := model.PrincipalOf(r.Context())
		session := t.execs.find(r.PathValue("session"), p)
		if session == nil {
			writeError(w, model.Errorf(model.NotFound, "the session does not exist or has ended"))
			return
		}
		protocols := []string{model.ExecProtocol}
		if session.flow.Load() {
			protocols = []string{model.ExecFlowProtocol, model.ExecProtocol}
		}
		agent, err := t.upgradeExec(w, r, 0, protocols...)
		if err != nil {
			return
		}
		if err := t.execs.handOver(r.PathValue("session"), execAgent{agent, p}); err != nil {
			farewell(agent, err)
			_ = agent.Close()
		}
	})
}

// upgradeExec upgrades a request to a WebSocket. The connection ends when the peer stays silent, or, if its machine
// still responds, after it was silent for the time that it may be suspended.
func (t *term) upgradeExec(w http.ResponseWriter, r *http.Request, suspended time.Duration, protocols ...string) (*websocket.Conn, error) {
	upgrader := websocket.Upgrader{Subprotocols: protocols, CheckOrigin: t.transport.SameOrigin}
	alive := keepalive.Options{Silence: t.options.ping() * 5 / 2, Suspended: suspended}
	return upgrader.Upgrade(&keepalive.Hijacker{ResponseWriter: w, Options: alive}, r, http.Header{})
}

// checkLimit returns LIMIT if there is no room for a session. Connections count separately, so that a pool of them
// does not keep anybody from a shell. The caller holds the lock.
func (e *execs) checkLimit(kind sessionKind) error {
	name, most, what := "execs", maxExecs, "commands in instances"
	if kind == toPort {
		name, most, what = "forwards", maxForwards, "forwarded connections"
	}
	count := 0
	for _, s := range e.sessions {
		if (s.kind == toPort) == (kind == toPort) {
			count++
		}
	}
	if count < most {
		return nil
	}
	err := model.Errorf(model.Limit, "the limit of %d concurrent %s is reached: end some, or retry later", most, what)
	err.Details = map[string]any{"limit": name}
	return err
}

// begin creates a session. It returns LIMIT if there are too many.
func (e *execs) begin(kind sessionKind, by model.Principal, end context.CancelCauseFunc) (string, *execSession, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkLimit(kind); err != nil {
		return "", nil, err
	}
	if e.sessions == nil {
		e.sessions = map[string]*execSession{}
	}
	id := rand.Text()
	s := &execSession{kind: kind, by: by, came: make(chan execAgent, 1), end: end}
	e.sessions[id] = s
	e.running.Add(1)
	return id, s, nil
}

// expect sets the node whose agent may join the session.
func (e *execs) expect(s *execSession, node model.NodeUID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s.node = node
}

// bind sets the agent of a session, so that the session ends when the agent's key becomes invalid.
func (e *execs) bind(s *execSession, agent model.Principal) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s.agent = agent
}

// find returns a session that the agent may join, or nil.
func (e *execs) find(id string, p model.Principal) *execSession {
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
func (e *execs) handOver(id string, agent execAgent) error {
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

func (e *execs) end(id string) {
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

// expel ends the sessions whose caller or agent is no longer admitted.
func (e *execs) expel(admitted func(model.Principal) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.sessions {
		switch {
		case !admitted(s.by):
			s.end(errCallerExpelled)
		case !admitted(s.agent):
			s.end(errAgentExpelled)
		}
	}
}

// close ends all sessions and waits for them.
func (e *execs) close() {
	e.mu.Lock()
	for _, s := range e.sessions {
		s.end(nil)
	}
	e.mu.Unlock()
	e.running.Wait()
}

// The close codes of sessions.
const (
	execRefusal  = 4400 // the command was not started; the preceding message has the error as JSON
	execExpelled = 4403 // the caller's access key became invalid
)

// farewell sends an error to a peer and closes the session. The reason in a close frame is limited to 123 bytes, so the
// error is a separate message.
func farewell(conn *websocket.Conn, err error) {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		known = model.Errorf(model.Internal, "internal error: see the server's log")
	}
	if message, err := json.Marshal(map[string]any{"code": known.Code, "message": known.Error()}); err == nil {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		_ = conn.WriteMessage(websocket.TextMessage, message)
	}
	_ = conn.WriteControl(websocket.CloseMessage,
		websocket.FormatCloseMessage(execRefusal, string(known.Code)), time.Now().Add(time.Second))
}
