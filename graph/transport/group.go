package transport

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

// groupKey identifies subscriptions that can share an execution: they have the same document, operation, variables
// (except those for `since` and `initial`) and access rights.
type groupKey struct {
	document  *ast.QueryDocument
	operation string
	variables string
	scope     string
}

// payloadKey identifies an encoded event. PRESENT, SYNCED and PROGRESS describe the current state, so they are shared
// for one second only.
type payloadKey struct {
	group  uint64
	kind   model.EventType
	at     model.Position // includes the tag, because another history can have the same revisions
	second int64
	object string
	serial int64 // tells apart the derived events of one change
}

// payloadOverhead is the estimated memory of a cached payload in addition to its bytes.
const payloadOverhead = 256

// groups tracks the shared executions.
type groups struct {
	h          *Handler
	dispatcher *watch.Dispatcher

	mu      sync.Mutex
	byKey   map[groupKey]*group
	next    uint64
	watched int           // the groups that have a scan
	stop    chan struct{} // ends dispatch
}

// group is one execution of a subscription, shared by its members.
type group struct {
	h       *Handler
	key     groupKey
	id      uint64
	role    model.Role // of all members
	members int        // protected by groups.mu

	started sync.Once
	cancel  context.CancelFunc
	errs    gqlerror.List // errors of the start
	stream  *watch.Stream
	scan    *watch.Scan
	stale   func() bool // see watch.Spec

	mu      sync.Mutex // serializes events
	respond func(*draft) (*graphql.Response, error)
	broken  bool

	listening sync.Mutex
	listeners map[*member]connection
}

// member is a subscription of a client in a group.
type member struct {
	op       *operation
	group    *group
	follower *watch.Follower
	release  func() // of admitStream
	left     sync.Once

	isWaiting atomic.Bool // for the memory of an event: see deliverLater
}

func newGroups(h *Handler) *groups {
	return &groups{h: h, dispatcher: h.hub.NewDispatcher(), byKey: map[groupKey]*group{}}
}

func (g *groups) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.byKey)
}

// join adds a subscription to its group, and starts the group for the first one. If last is not empty, it is the id of
// an event and replaces the argument `since`.
func (g *groups) join(ctx context.Context, operation *graphql.OperationContext, last string) (*member, gqlerror.List) {
	ctx, cancel := context.WithTimeout(ctx, g.h.options.OperationTime)
	defer cancel()
	release, e := g.h.admitStream(ctx)
	if e != nil {
		return nil, g.h.failure(ctx, e)
	}
	request, err := g.h.readStart(operation, last)
	if err != nil {
		release()
		return nil, g.h.failure(ctx, err)
	}
	m := &member{group: g.enterStarted(ctx, operation), release: release}
	if m.group.errs != nil {
		m.leave()
		return nil, m.group.errs
	}
	if m.follower, err = m.group.scan.Follow(ctx, request); err != nil {
		m.leave()
		return nil, g.h.failure(ctx, err)
	}
	return m, nil
}

// enterStarted does the same as enter and starts the group. A stale group is left to its members and replaced.
func (g *groups) enterStarted(ctx context.Context, operation *graphql.OperationContext) *group {
	for {
		shared, first := g.enter(ctx, operation), false
		shared.started.Do(func() {
			first = true
			shared.start(ctx, operation)
		})
		if first || shared.stale == nil || !shared.stale() {
			return shared
		}
		g.forget(shared)
		g.exit(shared)
	}
}

// enter returns the group of an operation, creating it if needed, and adds a member.
func (g *groups) enter(ctx context.Context, operation *graphql.OperationContext) *group {
	key := groupKey{
		document:  operation.Doc,
		operation: operation.OperationName,
		scope:     scopeOf(model.PrincipalOf(ctx)),
	}
	if shared, ok := g.h.documents.cache.Get(operation.RawQuery); ok {
		key.document = shared // two clients may have parsed the same text concurrently
	}
	if len(operation.Variables) > 0 {
		b, _ := json.Marshal(operation.Variables) // cannot fail for parsed JSON
		key.variables = string(b)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	shared := g.byKey[key]
	if shared == nil {
		g.next++
		shared = &group{h: g.h, key: key, id: g.next, cancel: func() {}}
		g.byKey[key] = shared
	}
	shared.members++
	return shared
}

// leave removes the member. The group ends with its last member.
func (m *member) leave() {
	m.left.Do(func() {
		m.stopListening()
		m.release()
		m.group.h.groups.exit(m.group)
	})
}

func (g *groups) exit(shared *group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if shared.members--; shared.members == 0 {
		g.forgetLocked(shared)
		g.unwatchLocked(shared)
		shared.cancel()
	}
}

// forget excludes a failed or stale group from new subscriptions.
func (g *groups) forget(shared *group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forgetLocked(shared)
}

func (g *groups) forgetLocked(shared *group) {
	if g.byKey[shared.key] == shared {
		delete(g.byKey, shared.key)
	}
}

// scopeOf returns a text that is equal for callers with the same access rights.
func scopeOf(p model.Principal) string {
	b, _ := json.Marshal(p.Scope) // cannot fail for strings
	return string(p.Role) + string(p.NodeUID) + string(b)
}

// anyOf returns a principal that represents all callers with the same access rights. It has no name, so a refusal
// says "this key" to each of them.
func anyOf(p model.Principal) model.Principal {
	return model.Principal{Role: p.Role, Scope: p.Scope, NodeUID: p.NodeUID, HasCopy: p.HasCopy}
}

type callerKey struct{}

// Caller returns the caller for the audit log. In a shared subscription it is the first subscriber, while
// model.PrincipalOf returns a principal that represents all of them. Use it only to report who was refused.
func Caller(ctx context.Context) model.Principal {
	if p, ok := ctx.Value(callerKey{}).(model.Principal); ok {
		return p
	}
	return model.PrincipalOf(ctx)
}

// readStart reads the arguments `since` and `initial` of a subscription. Nothing else does: the resolver ignores them.
// It removes variables that are only used for them, so that the operation can share its group.
func (h *Handler) readStart(operation *graphql.OperationContext, last string) (watch.Request, error) {
	p := h.guard.planOf(operation)
	request := watch.Request{Initial: true}
	if p.root == nil {
		return request, errors.New("a subscription without a field")
	}
	arguments := p.root.ArgumentMap(operation.Variables)
	if initial, ok := arguments["initial"].(bool); ok {
		request.Initial = initial
	}
	if last != "" {
		since, err := model.ParseCursor(last)
		if err != nil {
			return request, model.InvalidField(lastEventID, "it is not a cursor; send the id of an event unchanged")
		}
		request.Since = &since
	} else if value := arguments["since"]; value != nil {
		text, _ := value.(string) // ParseCursor refuses the empty text
		since, err := model.ParseCursor(text)
		if err != nil {
			return request, err
		}
		request.Since = &since
	}
	for _, name := range p.personal {
		delete(operation.Variables, name)
	}
	return request, nil
}

// start executes the subscription once. Its resolver puts a Spec into the stream. The context is independent of the
// first subscriber and represents all callers with the same access rights.
func (g *group) start(from context.Context, operation *graphql.OperationContext) {
	defer func() {
		if v := recover(); v != nil {
			g.errs = g.h.failure(from, recovered(from, v))
		}
		if g.errs != nil {
			g.h.groups.forget(g)
		}
	}()
	ctx, cancel := context.WithCancel(context.Background())
	g.setCancel(cancel)
	g.stream = watch.NewStream()
	ctx = context.WithValue(ctx, callerKey{}, model.PrincipalOf(from))
	ctx = model.WithPrincipal(ctx, anyOf(model.PrincipalOf(from)))
	ctx = watch.WithStream(graphql.StartOperationTrace(ctx), g.stream)
	g.role = model.PrincipalOf(from).Role
	e := newExecution(operation)
	respond, ctx := g.h.exec.DispatchOperation(ctx, operation)
	spec, ok := g.stream.Spec()
	if !ok {
		if response := respond(ctx); response != nil {
			g.errs = response.Errors
		}
		if g.errs == nil {
			g.errs = g.h.failure(from, errors.New("the subscription was not served by the hub"))
		}
		return
	}
	g.stale = spec.Stale
	g.h.groups.watch(g, spec)
	g.respond = func(d *draft) (*graphql.Response, error) {
		timed, cancel := context.WithTimeout(ctx, g.h.options.OperationTime)
		defer cancel()
		return e.run(timed, d, respond)
	}
}

func (g *group) setCancel(cancel context.CancelFunc) {
	g.h.groups.mu.Lock()
	defer g.h.groups.mu.Unlock()
	g.cancel = cancel
}

func (g *group) keyOf(item watch.Item, now time.Time) payloadKey {
	key := payloadKey{group: g.id, kind: item.Type, at: item.Position, serial: item.Serial}
	if item.Type != model.EventChange {
		key.second = now.Unix()
	}
	if item.Type == model.EventPresent {
		key.object = item.Change.ObjectID
	}
	return key
}

// isShareable reports whether a payloadKey can identify an event. It cannot for a change that the server has failed to
// store, because that change has the position of the one before it.
func isShareable(item watch.Item) bool { return item.Source != watch.FromMemory || item.Serial != 0 }

// payload returns the encoded event, or errNoMemory. The first member that needs it executes the subscription, the others
// use the cache.
func (g *group) payload(item watch.Item, now time.Time) (answer, error) {
	if isShareable(item) {
		if b, ok := g.h.payloads.Get(g.keyOf(item, now)); ok && len(b) <= trivialAnswer {
			g.h.count.fromCache.Add(1)
			return answer{text: b}, nil
		}
	}
	d := g.h.newDraft(g.role)
	defer d.close()
	return g.buildPayload(d, item, now)
}

// awaitPayload returns the encoded event as soon as the budget has room for it.
func (g *group) awaitPayload(ctx context.Context, item watch.Item, now time.Time) (answer, error) {
	d := g.h.newDraft(g.role)
	defer d.close()
	return d.repeat(ctx, func() (answer, error) { return g.buildPayload(d, item, now) })
}

func (g *group) buildPayload(d *draft, item watch.Item, now time.Time) (answer, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !isShareable(item) {
		return g.execute(d, item.Event(now))
	}
	key := g.keyOf(item, now)
	if b, ok := g.h.payloads.Get(key); ok {
		cached, err := d.adopt(b) // a slow client keeps it for longer than the cache
		if err == nil {
			g.h.count.fromCache.Add(1)
		}
		return cached, err
	}
	built, err := g.execute(d, item.Event(now))
	if err != nil {
		return answer{}, err
	}
	switch item.Source {
	case watch.FromRing:
		g.h.count.fromRing.Add(1)
	case watch.FromLog:
		g.h.count.fromLog.Add(1)
	}
	g.h.payloads.Put(key, built.text, cap(built.text)+payloadOverhead)
	return built, nil
}

// execute resolves the subscription for one event.
func (g *group) execute(d *draft, e *model.Event) (_ answer, err error) {
	if g.broken {
		return answer{}, errGroupEnded
	}
	defer func() {
		if v := recover(); v != nil {
			err = recovered(context.Background(), v)
			g.markBroken()
		}
	}()
	g.h.count.executions.Add(1)
	g.stream.Feed(e)
	response, err := g.respond(d)
	if err != nil {
		return answer{}, err
	}
	if response == nil {
		g.markBroken()
		return answer{}, errGroupEnded
	}
	return d.finishResponse(response), nil
}

// markBroken makes the group unusable, because an event may have remained in the stream.
func (g *group) markBroken() {
	g.broken = true
	g.h.groups.forget(g)
}

var errGroupEnded = errors.New("the subscription's execution has ended")
