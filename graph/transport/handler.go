package transport

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/99designs/gqlgen/graphql/executor"
	"github.com/gorilla/websocket"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/lru"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

// Handler serves /graphql with GET, POST, WebSocket and server-sent events. Create it with New and stop it with
// Shutdown.
type Handler struct {
	options   Options
	exec      *executor.Executor
	schema    *ast.Schema
	hub       *watch.Hub
	documents documents
	payloads  *lru.Cache[payloadKey, []byte]
	parts     *lru.Cache[partKey, *encodedPart]
	shortcuts *lru.Cache[string, *Shortcut]
	scratches sync.Pool // of *scratch
	buffers   sync.Pool // of *bytes.Buffer, for bodies
	frames    sync.Pool // of *bytes.Buffer, for steadyConn
	groups    *groups
	guard     *guard
	crossSite *http.CrossOriginProtection
	originKey []byte // signs origin tokens
	upgrader  *websocket.Upgrader
	budget    budget
	count     counters
	notice    atomic.Pointer[[]byte] // of Announce; nil: none

	agents, others pool

	mu         sync.Mutex
	closing    bool
	conns      map[connection]*slot
	principals map[string]int // number of connections of each principal
	running    sync.WaitGroup // one for each connection, and one for groups.dispatch
}

// New creates a Handler that executes es and reads events from hub. It panics if an origin in the options is invalid.
func New(es graphql.ExecutableSchema, hub *watch.Hub, options Options) *Handler {
	options = options.withDefaults()
	h := &Handler{
		options:    options,
		exec:       executor.New(es),
		schema:     es.Schema(),
		hub:        hub,
		documents:  documents{lru.New[string, *ast.QueryDocument](options.DocumentCache)},
		payloads:   lru.New[payloadKey, []byte](options.PayloadCache),
		parts:      lru.New[partKey, *encodedPart](partCache),
		shortcuts:  lru.New[string, *Shortcut](maxShortcuts),
		scratches:  sync.Pool{New: func() any { return new(scratch) }},
		buffers:    sync.Pool{New: func() any { return new(bytes.Buffer) }},
		frames:     sync.Pool{New: func() any { return bytes.NewBuffer(make([]byte, 0, chunk)) }},
		crossSite:  http.NewCrossOriginProtection(),
		originKey:  []byte(rand.Text()),
		budget:     newBudget(options.Limits.AgentBodies, options.Memory),
		conns:      map[connection]*slot{},
		principals: map[string]int{},
	}
	h.groups, h.guard = newGroups(h), newGuard(h)
	h.upgrader = h.newUpgrader()
	for _, origin := range options.Origins {
		if err := h.crossSite.AddTrustedOrigin(origin); err != nil {
			panic(fmt.Sprintf("transport: origin %q: %v", origin, err))
		}
	}
	h.exec.SetQueryCache(h.documents)
	h.exec.SetErrorPresenter(h.present)
	h.exec.SetRecoverFunc(recovered)
	h.exec.SetDisableSuggestion(true) // withSuggestions adds them where they cost little
	h.exec.SetDefaultRulesFn(rulesWithoutSuggestions)
	h.exec.Use(h.guard)
	for _, middleware := range options.AroundOperations {
		h.exec.AroundOperations(middleware)
	}
	for _, middleware := range options.AroundResponses {
		h.exec.AroundResponses(middleware)
	}
	return h
}

// ServeHTTP serves a request. After a WebSocket upgrade it returns, and the connection remains until the client leaves
// or Shutdown is called. It aborts the response of an event stream that the client should resume.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if websocket.IsWebSocketUpgrade(r) {
		h.upgrade(w, r)
		return
	}
	if interrupted := h.serveHTTP(w, r); interrupted {
		// After a regular end of the body, curl would report success, and graphql-sse may wait for ever.
		panic(http.ErrAbortHandler)
	}
}

// Shutdown refuses new connections and closes the existing ones with code 1001. It spreads this over time, so that
// clients do not all reconnect at once. Connections that remain after ShutdownWait or at the end of ctx are cut, which
// returns an error. Event streams end in the same way. Shutdown of the http.Server waits for other HTTP requests.
func (h *Handler) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, h.options.ShutdownWait)
	defer cancel()
	done := make(chan struct{})
	conns := h.refuseConnections()
	for i, c := range conns {
		c.farewell()
		if i+1 < len(conns) {
			delay.Sleep(ctx, h.options.ShutdownOver/time.Duration(len(conns)))
		}
	}
	go func() {
		h.running.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	cut := h.refuseConnections()
	for _, c := range cut {
		c.cut()
	}
	<-done
	return fmt.Errorf("%d connections did not end in time and were closed: %w", len(cut), ctx.Err())
}

func (h *Handler) refuseConnections() []connection {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closing = true
	return slices.Collect(maps.Keys(h.conns))
}

// refuse counts a refusal and returns an error for a limit.
func (h *Handler) refuse(limit, format string, args ...any) *model.Error {
	h.count.refused.Add(1)
	return &model.Error{
		Code:    model.Limit,
		Message: fmt.Sprintf(format, args...),
		Details: map[string]any{"limit": limit},
	}
}
