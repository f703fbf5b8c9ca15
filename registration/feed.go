package registration

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/model"
)

// privateBatch is the number of messages that are sent or fetched at once if the server in this process has no port.
// That server does not sync each message, and has no large ones of other publishers.
const privateBatch = 128

// FeedOptions contains the settings of a Feed. Without a URL, context or host in Connect, the feed starts a NATS server
// in this process.
type FeedOptions struct {
	Kind   Kind   // "": JetStream
	Origin string // uid of our cluster; required for JetStream
	// Embedded has the settings of the server in this process. It is not used if Connect names a server.
	Embedded EmbeddedOptions
	Connect  ConnectOptions // the feed sets its Embedded and OnChange
	Stream   StreamOptions  // the feed sets its Heal and OnState
	Mirror   MirrorOptions
	// Follower is notified of the entries in the stream, including our own. It may be nil.
	Follower Follower
	// Permit is called before each message or batch, and may block. If it fails, nothing is sent. It may be nil.
	Permit func(context.Context) error
	// OnState is called when the state of the feed changes, one call at a time. It must not block.
	OnState func(State)
	Logger  *slog.Logger // nil: slog.Default()
}

// Validate returns INVALID when settings are invalid or contradict each other.
func (o *FeedOptions) Validate() error {
	switch o.Kind {
	case "", JetStream, Plain, Noop:
	default:
		return model.InvalidField("registration-publish",
			"%.80q is not a way to publish; use jetstream, nats or noop", string(o.Kind))
	}
	if o.Origin == "" && (o.Kind == "" || o.Kind == JetStream) {
		// Without an origin, entries of other publishers would be treated as our own.
		return model.InvalidField("origin", "it is empty; give the uid of the cluster")
	}
	if o.Connect.URL != "" && o.Connect.Context != "" {
		return model.InvalidField("nats-url", "a context names a server too; leave one of them out")
	}
	if o.Embedded.Listen != "" && o.isElsewhere() {
		return model.InvalidField("nats-listen",
			"the URL or context names an external NATS server; leave one of them out")
	}
	if o.Stream.Replicas > 1 && !o.isElsewhere() {
		return model.InvalidField("registration-replicas",
			"the built-in NATS server has a replica on each voting server; leave it out, or name a cluster by nats-url")
	}
	if err := o.Connect.Validate(); err != nil {
		return err
	}
	if err := o.Embedded.Validate(); err != nil {
		return err
	}
	return o.Stream.Validate()
}

func (o *FeedOptions) isElsewhere() bool { return o.Connect.URL != "" || o.Connect.Context != "" }

// Feed is the discovery feed: the server or the connection to one, the stream, the Keeper that publishes, and the
// Mirror that follows.
type Feed struct {
	*Keeper
	opts     FeedOptions
	log      *slog.Logger
	embedded *Embedded // nil: the server is in another process
	conn     *Conn     // nil: nothing is published

	mu     sync.Mutex
	stream *Stream // nil: not JetStream
	mirror *Mirror // nil: there is no Follower
	state  State
}

// OpenFeed returns a Feed. Run does its work, and Close ends it. An unreachable server or a full disk is not an error:
// the feed is down until that is resolved. But if Embedded.Listen is set, the server in this process must start at
// once.
func OpenFeed(ctx context.Context, opts FeedOptions) (*Feed, error) {
	opts.Kind = cmp.Or(opts.Kind, JetStream)
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	f := &Feed{opts: opts, log: opts.Logger, state: State{Reason: "not connected yet", Since: time.Now()}}
	if opts.Kind == Noop {
		f.state = State{Up: true, Since: time.Now()}
		f.Keeper = NewKeeper(NewNoop(), KeeperOptions{Logger: f.log})
		return f, nil
	}
	if err := f.connect(ctx); err != nil {
		_ = f.Close()
		return nil, err
	}
	f.build()
	return f, nil
}

// connect starts the server in this process if it is used, and connects.
func (f *Feed) connect(ctx context.Context) (err error) {
	to := f.opts.Connect
	to.OnChange = f.connection
	to.Logger = cmp.Or(to.Logger, f.log)
	if !f.opts.isElsewhere() && to.Host == nil {
		f.opts.Embedded.Logger = cmp.Or(f.opts.Embedded.Logger, f.log)
		if f.embedded, err = NewEmbedded(f.opts.Embedded); err != nil {
			return err
		}
		if err = f.embedded.Heal(ctx); err != nil && f.opts.Embedded.Listen != "" {
			return err // waiting does not free a port that is in use
		}
		if err != nil {
			f.log.Warn("the discovery feed's server does not start yet", "err", err)
		}
		to.Embedded = f.embedded
	}
	f.conn, err = Connect(to)
	return err
}

// build creates the parts that use the connection.
func (f *Feed) build() {
	f.mu.Lock()
	defer f.mu.Unlock()
	keeper := KeeperOptions{Origin: f.opts.Origin, Logger: f.log}
	if f.opts.Kind == Plain {
		keeper.OnState = f.turn
		f.Keeper = NewKeeper(withPermit(NewPlain(f.conn), f.opts.Permit), keeper)
		return
	}
	stream := f.opts.Stream
	stream.Logger = cmp.Or(stream.Logger, f.log)
	stream.OnState = f.turn
	if f.embedded != nil {
		stream.Heal = f.embedded.Heal
	}
	f.stream = NewStream(f.conn, stream)
	if f.embedded != nil && f.opts.Embedded.Listen == "" {
		keeper.Parallel = privateBatch
	}
	keeper.MaxAge = f.stream.MaxAge
	keeper.OnState = func(s State) {
		if !s.Up {
			f.stream.Kick()
		}
	}
	f.Keeper = NewKeeper(withPermit(NewJetStream(f.stream, f.opts.Origin), f.opts.Permit), keeper)
	if f.opts.Follower != nil {
		mirror := f.opts.Mirror
		mirror.Logger = cmp.Or(mirror.Logger, f.log)
		f.mirror = NewMirror(f.stream, both{f.Keeper, f.opts.Follower}, mirror)
		f.mirror.keeper = f.Keeper
		f.mirror.ahead = keeper.Parallel
	}
}

// connection reacts to a lost or restored connection.
func (f *Feed) connection(err error) {
	f.mu.Lock()
	stream, keeper := f.stream, f.Keeper
	f.mu.Unlock()
	switch {
	case stream != nil:
		stream.Kick()
	case keeper != nil && err == nil:
		keeper.Wake()
	}
	if f.opts.Kind == Plain {
		s := State{Up: err == nil, Since: time.Now()}
		if err != nil {
			s.Reason = err.Error()
		}
		f.turn(s)
	}
}

// turn stores a new state. If the feed is up, the Keeper retries at once.
func (f *Feed) turn(s State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state.Up == s.Up && f.state.Reason == s.Reason && f.state.Flaw == s.Flaw {
		return
	}
	f.state = s
	if s.Up && f.stream != nil {
		f.Wake()
	}
	if f.opts.OnState != nil {
		f.opts.OnState(s)
	}
}

// Run publishes and follows entries until the context ends.
func (f *Feed) Run(ctx context.Context) error {
	if f.mirror != nil {
		f.awaitReading()
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.Keeper.Run(ctx) })
	if f.stream != nil {
		group.Go(func() error { return f.stream.Run(ctx) })
	}
	if f.mirror != nil {
		group.Go(func() error { return f.mirror.Run(ctx) })
	}
	return group.Wait()
}

// Close closes the connection and stops the server in this process. Call it after Run has returned.
func (f *Feed) Close() error {
	if f.conn != nil {
		f.conn.Close()
	}
	if f.embedded != nil {
		return f.embedded.Close()
	}
	return nil
}

// Kind returns the kind of Publisher.
func (f *Feed) Kind() Kind { return f.opts.Kind }

// State returns whether the feed can be reached.
func (f *Feed) State() State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state
}

// Flaw returns a problem of a feed that can be reached, and since when it exists. The reason is "" when there is none.
func (f *Feed) Flaw() (string, time.Time) {
	if reason, since := f.Keeper.Flaw(); reason != "" {
		return reason, since
	}
	s := f.State()
	return s.Flaw, s.Since
}

// MaxAge returns how long the feed retains an entry without a TTL. It is also the longest possible TTL.
func (f *Feed) MaxAge() time.Duration {
	if f.stream == nil {
		return cmp.Or(f.opts.Stream.MaxAge, DefaultMaxAge)
	}
	return f.stream.MaxAge()
}

// MirrorCounts returns the counters of the Mirror.
func (f *Feed) MirrorCounts() MirrorCounts {
	if f.mirror == nil {
		return MirrorCounts{}
	}
	return f.mirror.Counts()
}

// Addr returns the address on which the server in this process listens, or "" when there is none.
func (f *Feed) Addr() string {
	if f.embedded == nil {
		return ""
	}
	return f.embedded.Addr()
}

// Verify compares the desired entries with our entries in the stream; see Keeper.Verify.
func (f *Feed) Verify(ctx context.Context, repair bool) ([]Finding, error) {
	if f.stream == nil {
		return nil, fmt.Errorf("%w: what is published to %q cannot be read back", ErrUnavailable, f.opts.Kind)
	}
	return f.Keeper.Verify(ctx, f.stream, repair)
}

// both notifies the Keeper first, because its next message must expect the sequence that it learns.
type both struct {
	keeper *Keeper
	Follower
}

func (b both) Put(m Message) {
	b.keeper.Observe(m)
	b.Follower.Put(m)
}

func (b both) Gone(d Departure) {
	b.keeper.Lost(d)
	b.Follower.Gone(d)
}

func (b both) Synced() {
	b.keeper.endReading(false)
	b.Follower.Synced()
}

func (b both) Lost(err error) {
	b.keeper.endReading(true)
	b.Follower.Lost(err)
}
