package registration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// The defaults of StreamOptions, and the maximum number of replicas.
const (
	DefaultStream     = "REGISTRATION"
	DefaultMaxAge     = 24 * time.Hour
	DefaultCheckEvery = 10 * time.Second
	MaxReplicas       = 5
)

// retryFactor says how much more often a stream is checked while it is down.
const retryFactor = 5

// deletionPause is the time that a server needs to delete the files of a stream.
const deletionPause = time.Second

// StreamOptions contains the settings of the feed's stream. If the stream exists, its MaxAge and Replicas change only
// when they are set here.
type StreamOptions struct {
	Name string // "": DefaultStream
	// MaxAge limits how long the stream retains entries without a TTL, and markers of removed entries; 0:
	// DefaultMaxAge.
	MaxAge     time.Duration
	Replicas   int           // 1 to MaxReplicas; 0: 1. A Host overrides it.
	CheckEvery time.Duration // 0: DefaultCheckEvery
	// ReportRefreshes makes Watch send an EventRefresh for each message that repeats an entry unchanged, and an
	// EventWithdraw for the removal of an entry that has expired.
	ReportRefreshes bool
	// Heal is called before each check to start or restart the server. It may be nil.
	Heal func(context.Context) error
	// OnState is called with each change of the state, one call at a time. It must not block.
	OnState func(State)
	Logger  *slog.Logger // nil: slog.Default()
}

// Validate returns INVALID for settings that no stream can have.
func (o *StreamOptions) Validate() error {
	switch {
	case o.Replicas < 0 || o.Replicas > MaxReplicas:
		return model.InvalidField("registration-replicas", "%d is not between 1 and %d", o.Replicas, MaxReplicas)
	case o.MaxAge != 0 && o.MaxAge < model.MinRegistrationTTL:
		return model.InvalidField("registration-max-age", "%s is below %s", o.MaxAge, model.MinRegistrationTTL)
	case strings.ContainsAny(o.Name, " \t\r\n.*>/\\"):
		return model.InvalidField("registration-stream",
			"%.80q is not a valid stream name; use letters, digits, hyphens and underscores", o.Name)
	}
	return nil
}

// State describes whether the feed can be written and read.
type State struct {
	Up     bool
	Reason string    // why it is down
	Flaw   string    // a problem of a feed that is up; "": none
	Since  time.Time // time of the last change
}

// Stream creates the feed's stream and keeps its configuration correct.
type Stream struct {
	conn *Conn
	opts StreamOptions
	log  *slog.Logger
	kick chan struct{}

	dropped dropped // used only by Ensure

	mu     sync.Mutex
	state  State
	maxAge time.Duration
	there  bool // the stream has existed
}

// NewStream returns a Stream. Run does its work.
func NewStream(conn *Conn, opts StreamOptions) *Stream {
	opts.Name = cmp.Or(opts.Name, DefaultStream)
	opts.CheckEvery = cmp.Or(opts.CheckEvery, DefaultCheckEvery)
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	return &Stream{
		conn: conn, opts: opts, log: opts.Logger, kick: make(chan struct{}, 1),
		state: State{Reason: "not connected yet", Since: time.Now()}, maxAge: cmp.Or(opts.MaxAge, DefaultMaxAge),
	}
}

// Run calls Ensure at once, at each CheckEvery and after Kick, until the context ends.
func (s *Stream) Run(ctx context.Context) error {
	wasUp := false
	for {
		repairs, err := s.Ensure(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		isFirstCreation := !wasUp && slices.Equal(repairs, []string{"created"})
		if len(repairs) > 0 && !isFirstCreation {
			s.log.Warn("the stream of the discovery feed was repaired", "stream", s.opts.Name, "repairs", repairs)
		}
		wasUp = wasUp || err == nil
		s.turn(err)
		wait := s.opts.CheckEvery
		if !s.State().Up {
			wait /= retryFactor
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-delay.Tick(wait):
		case <-s.kick:
		}
	}
}

// Kick makes Run check the stream soon.
func (s *Stream) Kick() {
	select {
	case s.kick <- struct{}{}:
	default:
	}
}

// State returns the result of the last check.
func (s *Stream) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// MaxAge returns how long the stream retains an entry without a TTL.
func (s *Stream) MaxAge() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.maxAge
}

// turn updates the state with the result of a check.
func (s *Stream) turn(err error) {
	now := State{Since: time.Now()}
	switch {
	case err == nil:
		now.Up = true
	case errors.Is(err, errFlawed):
		now.Up = true
		now.Flaw = err.Error()
	default:
		now.Reason = err.Error()
	}
	s.mu.Lock()
	same := s.state.Up == now.Up && s.state.Reason == now.Reason && s.state.Flaw == now.Flaw
	if !s.state.Up && !now.Up && !same {
		now.Since = s.state.Since // another reason for the same outage
	}
	if !same {
		s.state = now
	}
	s.mu.Unlock()
	switch {
	case same:
		return
	case now.Flaw != "":
		s.log.Warn("the discovery feed is up, and not as it should be", "stream", s.opts.Name, "err", err)
	case now.Up:
		s.log.Info("the discovery feed is up", "stream", s.opts.Name)
	default:
		s.log.Warn("the discovery feed is down", "stream", s.opts.Name, "err", err)
	}
	if s.opts.OnState != nil {
		s.opts.OnState(now)
	}
}

// errFlawed marks problems of a stream that is usable nevertheless.
var errFlawed = errors.New("the stream is misconfigured")

// Ensure creates the stream if it is missing, corrects its configuration, and returns the changed settings.
func (s *Stream) Ensure(ctx context.Context) ([]string, error) {
	if s.opts.Heal != nil {
		if err := s.opts.Heal(ctx); err != nil {
			return nil, err
		}
	}
	if host := s.conn.opts.Host; host != nil {
		if err := host.Heal(ctx); err != nil {
			return nil, err
		}
	}
	s.conn.renew()
	ctx, done := s.conn.request(ctx, "")
	defer done()
	found, err := s.conn.JetStream().Stream(ctx, s.opts.Name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return s.create(ctx)
	}
	if err != nil {
		return nil, s.explain(ctx, err)
	}
	have := found.CachedInfo().Config
	if group := found.CachedInfo().Cluster; have.Replicas > 1 && group != nil && group.Leader == "" {
		return nil, errors.New("the stream has no leader: more than half of its replicas have to be up")
	}
	want := s.wanted(have)
	s.learn(want.MaxAge)
	if err := unsuitable(have, want); err != nil {
		return nil, err
	}
	repairs, err := s.repair(ctx, have, want)
	if err == nil {
		err = nearlyFull(found.CachedInfo())
	}
	if isShort(err) {
		// The stream is usable with fewer replicas if its other settings are correct.
		short := fmt.Errorf("%w: it has %d of %d replicas: %w", errFlawed, have.Replicas, want.Replicas, err)
		want.Replicas = have.Replicas
		if repairs, err = s.repair(ctx, have, want); err == nil || errors.Is(err, errFlawed) {
			err = short
		}
	}
	return repairs, err
}

// repair updates the stream to the wanted configuration and returns the names of the changed settings.
func (s *Stream) repair(ctx context.Context, have, want jetstream.StreamConfig) ([]string, error) {
	repairs := differences(have, want)
	if err := s.dropped.again(repairs, s.conn.serverVersion()); err != nil || len(repairs) == 0 {
		return nil, err
	}
	err := s.apply(ctx, want, s.conn.JetStream().UpdateStream)
	if err != nil && !errors.Is(err, errFlawed) {
		return nil, fmt.Errorf("stream %s needs to be changed (%s): %w",
			s.opts.Name, strings.Join(repairs, ", "), s.explain(ctx, err))
	}
	return repairs, err
}

// create creates the stream. If it existed until now, create waits first: the server frees the name of a deleted stream
// before it deletes the files, and would use them for the new stream.
func (s *Stream) create(ctx context.Context) ([]string, error) {
	s.mu.Lock()
	was := s.there
	s.mu.Unlock()
	if was && !delay.Sleep(ctx, deletionPause) {
		return nil, context.Cause(ctx)
	}
	config := s.wanted(jetstream.StreamConfig{Name: s.opts.Name, Retention: jetstream.LimitsPolicy, Storage: jetstream.FileStorage})
	err := s.apply(ctx, config, s.conn.JetStream().CreateStream)
	if err != nil && !errors.Is(err, errFlawed) {
		return nil, s.explain(ctx, err)
	}
	s.learn(config.MaxAge)
	return []string{"created"}, err
}

func (s *Stream) learn(maxAge time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxAge = maxAge
	s.there = true
}

// isShort reports whether the cluster has too few servers for the wanted replicas.
func isShort(err error) bool {
	api, ok := errors.AsType[*jetstream.APIError](err)
	return ok && (api.ErrorCode == errCodeNoPeers || api.ErrorCode == errCodeNoCluster)
}

// explain adds the next step to an error of the server.
func (s *Stream) explain(ctx context.Context, err error) error {
	err = because(ctx, err)
	api, isAPI := errors.AsType[*jetstream.APIError](err)
	switch {
	case isAPI && api.ErrorCode == errCodeOverlap:
		other, _ := s.conn.JetStream().StreamNameBySubject(ctx, Prefix+".>")
		return fmt.Errorf("another stream, %s, has the feed's subjects; remove them there, or, if it has no "+
			"others, set registration-stream to its name, and muster changes its settings: %w", other, err)
	case isAPI && api.ErrorCode == errCodeNoPeers:
		return fmt.Errorf("the NATS cluster has too few servers with JetStream that are up for %d replicas; start more, or lower registration-replicas: %w", s.opts.Replicas, err)
	case isAPI && api.ErrorCode == errCodeNoCluster:
		return fmt.Errorf("the NATS server is not clustered, so a stream has only one replica; "+
			"lower registration-replicas to 1: %w", err)
	case isAPI && api.ErrorCode == errCodeNoLeader:
		return fmt.Errorf("JetStream has no leader: more than half of the servers of the NATS cluster have to be up: %w", err)
	case isAPI && api.ErrorCode == errCodeNoStorage:
		return fmt.Errorf("the NATS server or its account has no storage left for the stream: raise max_file there, or remove streams: %w", err)
	case errors.Is(err, nats.ErrNoResponders), errors.Is(err, jetstream.ErrJetStreamNotEnabled),
		errors.Is(err, jetstream.ErrJetStreamNotEnabledForAccount):
		s.conn.doubt() // the context may have another domain now
		return fmt.Errorf("no JetStream answers: enable it for the server and the account, "+
			"and check jetstream_domain of nats-context: %w", err)
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		return s.conn.absent()
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the NATS server does not answer: %w", err)
	}
	return err
}
