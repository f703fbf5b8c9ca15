package transport

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/sys/memlimit"
	"github.com/muster-cloud/muster/model"
)

// Options are the settings of a Handler. The zero value works.
type Options struct {
	Logger *slog.Logger // default: no logging
	// Version is added as serverVersion to the error for an unknown field, so that a client can tell whether the field
	// is too new or was removed. Default: it is left out.
	Version string

	// Authenticate returns the caller of an HTTP request (init is nil), or of a WebSocket with the payload of
	// connection_init. An error refuses the caller. Default: every caller is model.Local.
	Authenticate func(ctx context.Context, r *http.Request, init map[string]any) (model.Principal, error)
	// Admitted reports whether the access key of a connected caller is still valid, for Expel. Default: always.
	Admitted func(model.Principal) bool
	// Authorize returns an error for each root field if the caller may use none of them, whatever their arguments, and
	// otherwise nil. It is called before large variables are decoded. Default: only the execution checks the caller.
	Authorize func(ctx context.Context, fields []*ast.Field) []error
	// Origins are web origins in addition to the server's own that may call it, such as "https://console.example".
	Origins []string

	AroundOperations []graphql.OperationMiddleware
	AroundResponses  []graphql.ResponseMiddleware // run for each response and each event, for data loaders

	// Ready returns an error while no operation may begin on an open WebSocket, and no event stream. Default: they
	// always may.
	Ready func() error
	// Shortcuts returns the Shortcut for all requests with the document and the name of an operation, or nil. It must
	// not look at the variables. No middleware runs for what a Shortcut answers. Default: there are none.
	Shortcuts func(*graphql.OperationContext) *Shortcut
	// PositionOf returns the value of the argument `after` that resumes a subscription after an event of Produce, or
	// "". It is the id of that event in an event stream. Default: these events have no id.
	PositionOf func(event any) string
	// ConnOf returns the connection of a request, so that an event stream can limit its send buffer and apply Silence.
	// Default: the kernel's limits apply.
	ConnOf func(*http.Request) net.Conn

	Limits Limits
	// Descriptors is the number of file descriptors that callers other than agents may hold with WebSockets and event
	// streams. Default: only Limits.Connections applies.
	Descriptors int
	// Memory is that of the server in bytes. One answer may take a quarter of it. Default: the memory of the machine, or
	// the limit of the process's cgroup.
	Memory int64

	OperationTime time.Duration // timeout of an operation or of one event of a subscription; default: 30 s
	BodyTime      time.Duration // timeout for the part of a body above Limits.Body; default: 10 s
	AnswerTime    time.Duration // time in which a client must read an answer above 64 KiB; default: 60 s
	InitTimeout   time.Duration // timeout from the upgrade to connection_init; default: 3 s
	Ping          time.Duration // interval of pings; default: 20 s
	Silence       time.Duration // time without a message or pong until a client is disconnected; default: twice Ping
	WriteStall    time.Duration // time without progress of a write after which the connection is closed; default: 5 s
	ShutdownOver  time.Duration // period over which Shutdown closes connections; default: 2 s
	ShutdownWait  time.Duration // longest time that Shutdown waits; default: 5 s
	PayloadCache  int           // size of the cache of encoded events in bytes; default: 32 MiB
	DocumentCache int           // size of the cache of documents, in bytes of their text; default: 1 MiB
}

// Limits restrict the requests of clients. The zero value works.
type Limits struct {
	Body        int64 // size of a request or message in bytes; default: 64 KiB
	AgentBody   int64 // the same for inputs with lists, maps or bytes; at least Body; default: 8 MiB
	AgentBodies int   // bodies above Body in memory at the same time, and a quarter more of agents; default: 16

	Tokens     int // tokens in a document; default: 1000
	Depth      int // nesting of selections; default: 20
	Fields     int // fields of an operation with expanded fragments; default: 500
	Aliases    int // aliases of an operation with expanded fragments; default: 30
	RootFields int // root fields of an operation with expanded fragments; default: 20
	Directives int // directives of an operation with expanded fragments; default: 20
	Complexity int // fields in a response if every list is full; default: 500000

	// Connections and Streams apply twice: to callers with the role NODE, and to all others. ConnectionsPerPrincipal
	// does not apply to a NODE key that several nodes may share.

	Operations              int // concurrent operations of a connection; default: 100
	Connections             int // concurrent WebSockets and event streams; default: 10000
	ConnectionsPerPrincipal int // concurrent connections of a principal; default: 2000
	Streams                 int // concurrent subscriptions; default: 20000
}

const (
	maxCachedText = 8 << 10 // longer query texts are not cached
	maxIDBytes    = 128     // length of an operation's id
	maxErrors     = 10      // errors in the response to an invalid document
	maxErrorBytes = 4 << 10 // of a message that quotes the request

	defaultAgentBody = 8 << 20
)

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Authenticate == nil {
		o.Authenticate = func(context.Context, *http.Request, map[string]any) (model.Principal, error) {
			return model.Local(), nil
		}
	}
	if o.Admitted == nil {
		o.Admitted = func(model.Principal) bool { return true }
	}
	if o.Ready == nil {
		o.Ready = func() error { return nil }
	}
	if o.Memory == 0 {
		o.Memory = memlimit.Read(os.DirFS("/"))
	}
	o.AnswerTime = cmp.Or(o.AnswerTime, time.Minute)
	o.OperationTime = cmp.Or(o.OperationTime, 30*time.Second)
	o.BodyTime = cmp.Or(o.BodyTime, 10*time.Second)
	o.InitTimeout = cmp.Or(o.InitTimeout, 3*time.Second)
	o.Ping = cmp.Or(o.Ping, 20*time.Second)
	o.Silence = cmp.Or(o.Silence, 2*o.Ping)
	o.WriteStall = cmp.Or(o.WriteStall, 5*time.Second)
	o.ShutdownOver = cmp.Or(o.ShutdownOver, 2*time.Second)
	o.ShutdownWait = cmp.Or(o.ShutdownWait, 5*time.Second)
	o.PayloadCache = cmp.Or(o.PayloadCache, 32<<20)
	o.DocumentCache = cmp.Or(o.DocumentCache, 1<<20)
	o.Limits = o.Limits.WithDefaults()
	o.Descriptors = cmp.Or(o.Descriptors, o.Limits.Connections)
	return o
}

// WithDefaults returns l with defaults for all zero fields.
func (l Limits) WithDefaults() Limits {
	l.Body = cmp.Or(l.Body, 64<<10)
	l.AgentBody = cmp.Or(l.AgentBody, defaultAgentBody)
	l.AgentBody = max(l.AgentBody, l.Body)
	l.AgentBodies = cmp.Or(l.AgentBodies, 16)
	l.Tokens = cmp.Or(l.Tokens, 1000)
	l.Depth = cmp.Or(l.Depth, 20)
	l.Fields = cmp.Or(l.Fields, 500)
	l.Aliases = cmp.Or(l.Aliases, 30)
	l.RootFields = cmp.Or(l.RootFields, 20)
	l.Directives = cmp.Or(l.Directives, 20)
	l.Complexity = cmp.Or(l.Complexity, 500_000)
	l.Operations = cmp.Or(l.Operations, 100)
	l.Connections = cmp.Or(l.Connections, 10_000)
	l.ConnectionsPerPrincipal = cmp.Or(l.ConnectionsPerPrincipal, 2000)
	l.Streams = cmp.Or(l.Streams, 20_000)
	return l
}
