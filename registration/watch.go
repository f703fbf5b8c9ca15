package registration

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// DefaultMaxEntries is the default of MirrorOptions.MaxEntries.
const DefaultMaxEntries = 100_000

// Pauses of a Mirror after it lost the stream.
const (
	mirrorPause   = 100 * time.Millisecond
	mirrorLongest = 5 * time.Second
)

// Follower receives the entries that a Mirror reads, one call at a time. Its methods must return quickly.
type Follower interface {
	// Put reports a new, refreshed or changed entry.
	Put(m Message)
	// Gone reports the end of an entry that was reported by Put.
	Gone(d Departure)
	// Synced reports that all entries in the stream have been reported.
	Synced()
	// Lost reports that the stream cannot be followed now. Reported entries stay valid until the next Synced, before
	// which all changes since are reported.
	Lost(err error)
}

// withdrawalFollower is a Follower that also learns of the removal of an entry that was gone already.
type withdrawalFollower interface {
	Withdrawn(marker Message)
}

var _ withdrawalFollower = (*watcher)(nil)

// Departure is the end of an entry.
type Departure struct {
	Subject  string
	Reason   Reason
	Sequence uint64    // sequence of its marker; 0: there is none
	At       time.Time // time of the marker, or when the end was noticed
}

// MirrorOptions contains the settings of a Mirror. The zero value works.
type MirrorOptions struct {
	CheckEvery time.Duration // interval of comparisons with the stream; 0: DefaultCheckEvery
	MaxEntries int           // maximum number of subjects; more are counted and skipped; 0: DefaultMaxEntries
	Logger     *slog.Logger  // nil: slog.Default()
}

// MirrorCounts contains the counters of a Mirror.
type MirrorCounts struct {
	Bad     int // invalid entries, and markers with an unknown reason
	Beyond  int // skipped messages on subjects beyond MaxEntries
	Resyncs int // times that the stream was read from its beginning
	Entries int // subjects that have an entry now
}

// Mirror follows a stream and reports its entries to a Follower. It remembers the subjects, but not their content.
type Mirror struct {
	stream *Stream
	follow Follower
	opts   MirrorOptions
	log    *slog.Logger
	name   string
	keeper *Keeper // the Keeper of the same feed, or nil
	ahead  int     // messages of one fetch; 0: readAhead

	subjects string // pattern of the subjects that are followed

	// The following fields are used only by Run.
	known    map[string]sight
	round    int32          // incremented each time the stream is read from its beginning
	identity streamIdentity // of the stream that known refers to, as last seen
	streamID string         // changes only when that stream is replaced
	opened   time.Time      // when the round began, by the stream's clock

	mu     sync.Mutex
	counts MirrorCounts
}

// sight describes the last message that was read on a subject.
type sight struct {
	seq     uint64
	round   int32
	entry   bool  // reported by Put
	bad     bool  // invalid
	ours    bool  // an entry with the keeper's origin
	hasTTL  bool  // expires comes from its own header
	expires int64 // when the server deletes it, in microseconds since 1970; 0: never

	hasExpired bool // it marks an expiry, or is an entry that is overdue
}

// NewMirror returns a Mirror. Run does its work.
func NewMirror(stream *Stream, follow Follower, opts MirrorOptions) *Mirror {
	opts.CheckEvery = cmp.Or(opts.CheckEvery, DefaultCheckEvery)
	opts.MaxEntries = cmp.Or(opts.MaxEntries, DefaultMaxEntries)
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	return &Mirror{
		stream: stream, follow: follow, opts: opts, log: opts.Logger,
		name: "muster-mirror-" + rand.Text(), subjects: allSubjects, known: map[string]sight{},
	}
}

// Counts returns the counters.
func (m *Mirror) Counts() MirrorCounts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts
}

func (m *Mirror) count(change func(*MirrorCounts)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.counts)
}

// Run follows the stream until the context ends. After an interruption it reads the stream from its beginning, and
// reports only the differences.
func (m *Mirror) Run(ctx context.Context) error {
	retry := delay.Backoff{First: mirrorPause, Max: mirrorLongest}
	for {
		synced, err := m.session(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		m.stream.Kick()
		m.follow.Lost(err)
		if synced {
			retry.Reset()
		}
		if !delay.Sleep(ctx, retry.Next()) {
			return ctx.Err()
		}
	}
}

// session reads the stream from its beginning and then follows it. synced reports whether it has read the whole stream.
func (m *Mirror) session(ctx context.Context) (synced bool, err error) {
	r, err := m.stream.openReader(ctx, m.name, m.subjects)
	if err != nil {
		return false, err
	}
	defer r.close()
	r.author = m.keeper
	r.ahead = max(r.ahead, m.ahead)
	m.begin(r)
	checked := time.Now()
	for {
		if !synced {
			if synced, err = m.finish(ctx, r); err != nil {
				return false, err
			}
		}
		msg, err := r.next(ctx, min(nextWait, m.opts.CheckEvery))
		if err != nil {
			return synced, err
		}
		if msg != nil {
			m.take(*msg, r.opened)
		}
		if synced && time.Since(checked) >= m.opts.CheckEvery {
			if err := m.check(ctx, r); err != nil {
				return synced, err
			}
			m.compare()
			checked = time.Now()
		}
	}
}

// begin starts a round. If the stream is a new one, the known sequences are reset.
func (m *Mirror) begin(r *reader) {
	m.round++
	m.opened = r.opened
	m.count(func(c *MirrorCounts) { c.Resyncs++ })
	if !r.identity.isSame(m.identity) {
		for subject, s := range m.known {
			s.seq = 0
			m.known[subject] = s
		}
		m.streamID = r.identity.id()
	}
	m.identity = r.identity
}

// finish completes the first reading. It reports entries that are no longer in the stream, and then Synced.
func (m *Mirror) finish(ctx context.Context, r *reader) (bool, error) {
	if done, err := r.caughtUp(ctx); err != nil || !done {
		return false, err
	}
	for _, s := range m.known {
		if s.round != m.round {
			if err := m.missing(ctx); err != nil {
				return false, err
			}
			break
		}
	}
	if err := m.expireOverdue(ctx, r.opened); err != nil {
		return false, err
	}
	m.follow.Synced()
	m.compare()
	return true, nil
}

// compare passes the known subjects to the Keeper, if there is one.
func (m *Mirror) compare() {
	if m.keeper != nil {
		m.keeper.compare(m.known)
	}
}

// vanish forgets a subject that is no longer in the stream.
func (m *Mirror) vanish(subject string, s sight) {
	delete(m.known, subject)
	reason := Purged
	if s.expires != 0 && time.Now().UnixMicro() >= s.expires {
		reason = Expired
	}
	m.gone(s, Departure{Subject: subject, Reason: reason, At: time.Now()})
}

// gone reports the end of an entry, if there was one.
func (m *Mirror) gone(before sight, d Departure) {
	if before.entry {
		m.count(func(c *MirrorCounts) { c.Entries-- })
		m.follow.Gone(d)
	}
}

// take processes one message. opened is the stream's time at the beginning of the session.
func (m *Mirror) take(msg Message, opened time.Time) {
	before, was := m.known[msg.Subject]
	if was && before.seq == msg.Sequence {
		before.round = m.round
		m.known[msg.Subject] = before
		return
	}
	if !was && len(m.known) >= m.opts.MaxEntries {
		m.beyond(msg)
		return
	}
	if msg.Err != nil {
		m.count(func(c *MirrorCounts) { c.Bad++ })
	}
	if msg.Err != nil && !before.bad { // only one warning if the publisher repeats it
		m.log.Warn("a message in the discovery feed is invalid",
			"subject", fmt.Sprintf("%.200q", msg.Subject), "sequence", msg.Sequence, "err", msg.Err)
	}
	seen := sight{
		seq: msg.Sequence, round: m.round, entry: msg.Entry != nil, bad: msg.Err != nil,
		ours: m.keeper != nil && msg.Gone == "" && msg.Origin == m.keeper.opts.Origin,
	}
	seen.expires, seen.hasTTL = m.expiry(msg)
	isOverdue := seen.isOverdue(opened)
	if isOverdue {
		seen.entry = false
	}
	seen.hasExpired = isOverdue || msg.Gone == Expired
	m.known[msg.Subject] = seen
	switch {
	case isOverdue:
		m.gone(before, Departure{Subject: msg.Subject, Reason: Expired, At: time.Now()})
	case msg.Gone == Removed && !before.entry:
		if follower, wants := m.follow.(withdrawalFollower); wants {
			follower.Withdrawn(msg)
		}
	case msg.Entry == nil:
		// A marker or an invalid message has replaced the entry.
		m.gone(before,
			Departure{Subject: msg.Subject, Reason: cmp.Or(msg.Gone, Purged), Sequence: msg.Sequence, At: msg.At})
	default:
		if !before.entry {
			m.count(func(c *MirrorCounts) { c.Entries++ })
		}
		m.follow.Put(msg)
	}
}

func (m *Mirror) beyond(msg Message) {
	first := false
	m.count(func(c *MirrorCounts) { c.Beyond++; first = c.Beyond == 1 })
	if first {
		m.log.Warn("the discovery feed has more entries than are followed",
			"at_most", m.opts.MaxEntries, "subject", fmt.Sprintf("%.200q", msg.Subject))
	}
}

// check compares the known subjects with the stream, because a purge sends no messages. It returns ErrRecreated if the
// stream was replaced by a new one.
func (m *Mirror) check(ctx context.Context, r *reader) error {
	info, err := m.stream.info(ctx)
	switch {
	case err != nil:
		return err
	case !identityOfStream(info).isSame(m.identity) || info.State.LastSeq < r.seq:
		return ErrRecreated
	}
	m.identity = identityOfStream(info)
	if err := m.expireOverdue(ctx, info.TimeStamp); err != nil {
		return err
	}
	switch {
	case m.subjects != allSubjects: // the stream's counts include other subjects
	case info.State.Msgs == uint64(len(m.known)) || len(m.known) >= m.opts.MaxEntries:
		return nil
	case info.State.Msgs > uint64(len(m.known)) && info.State.LastSeq > r.seq:
		return nil // new entries are on their way; a later check compares
	}
	return m.missing(ctx)
}

// missing reports subjects that are no longer in the stream. It requests the complete list, so that messages not read
// yet do not count as missing.
func (m *Mirror) missing(ctx context.Context) error {
	info, err := m.stream.info(ctx, jetstream.WithSubjectFilter(m.subjects))
	if err != nil {
		return err
	}
	for subject, s := range m.known {
		// The list cannot contain messages that were written after it was made.
		if _, there := info.State.Subjects[subject]; !there && s.seq <= info.State.LastSeq {
			m.vanish(subject, s)
		}
	}
	return nil
}
