package registration

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// allSubjects matches every subject of the feed.
const allSubjects = Prefix + ".>"

// Settings for reading a stream. Few messages are requested at once, because one may have a megabyte.
const (
	readAhead     = 32
	heartbeat     = 2 * time.Second // a fetch ends after two missing heartbeats
	nextWait      = 5 * time.Second
	idleThreshold = 30 * time.Second
	lookupTimeout = 30 * time.Second
)

// Held returns the last message of each subject in the stream, including markers, in order of their sequence. It
// returns ErrUnavailable when it could not read the whole stream, never a partial result. To find entries, use Lookup.
func Held(ctx context.Context, s *Stream) ([]Message, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	r, err := s.openReader(ctx, "muster-lookup-"+rand.Text(), allSubjects)
	if err != nil {
		return nil, err
	}
	defer r.close()
	last := map[string]int{}
	var held []Message
	for {
		done, err := r.caughtUp(ctx)
		if err != nil {
			return nil, err
		}
		if done {
			return slices.DeleteFunc(held, func(m Message) bool { return m.Subject == "" }), nil
		}
		m, err := r.next(ctx, nextWait)
		if err != nil {
			return nil, fmt.Errorf("%w: reading was cut short: %w", ErrUnavailable, err)
		}
		if m == nil {
			continue
		}
		if i, ok := last[m.Subject]; ok {
			held[i] = Message{} // replaced while reading
		}
		last[m.Subject] = len(held)
		held = append(held, *m)
	}
}

// reader reads a stream in order from its beginning, with its own consumer.
type reader struct {
	stream   *Stream
	name     string
	subjects string  // pattern of the subjects that are read
	author   *Keeper // recognises its own messages; may be nil
	ahead    int     // messages of one fetch
	consumer jetstream.Consumer
	fetch    jetstream.MessageBatch // nil: no fetch is active
	stop     context.CancelFunc     // cancels the fetch
	identity streamIdentity         // of the stream when the reader was opened
	opened   time.Time              // when the reader was opened, by the stream's clock; zero: unknown
	first    *firstReading          // nil: the reader has caught up
	seq      uint64                 // of the last message read
	read     uint64                 // number of messages read
}

// openReader creates the consumer. It replaces one of the same name that an earlier reader left behind.
func (s *Stream) openReader(ctx context.Context, name, subjects string) (*reader, error) {
	info, err := s.info(ctx)
	if err != nil {
		return nil, err
	}
	asking, done := s.conn.request(ctx, "")
	defer done()
	js := s.conn.JetStream()
	if err := js.DeleteConsumer(asking, s.opts.Name, name); err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) {
		return nil, classify(because(asking, err))
	}
	consumer, err := js.CreateConsumer(asking, s.opts.Name, jetstream.ConsumerConfig{
		Name: name, FilterSubject: subjects,
		DeliverPolicy: jetstream.DeliverAllPolicy, AckPolicy: jetstream.AckNonePolicy,
		MemoryStorage: true, Replicas: 1, InactiveThreshold: idleThreshold,
	})
	if err != nil {
		return nil, classify(because(asking, err))
	}
	return &reader{
		stream: s, name: name, subjects: subjects, consumer: consumer, stop: func() {}, ahead: readAhead,
		identity: identityOfStream(info), opened: info.TimeStamp,
		first: newFirstReading(info.State.LastSeq, consumer.CachedInfo().NumPending),
	}, nil
}

// next returns the next message, or nil when none arrived within `wait`. After an error the reader cannot be used;
// another one must start again.
func (r *reader) next(ctx context.Context, wait time.Duration) (*Message, error) {
	if r.fetch != nil && len(r.fetch.Messages()) > 0 && ctx.Err() == nil { // needs no timer
		return r.accept(<-r.fetch.Messages())
	}
	enough := time.NewTimer(wait)
	defer enough.Stop()
	for {
		if err := r.ensureFetch(ctx); err != nil {
			return nil, err
		}
		select {
		case msg, ok := <-r.fetch.Messages():
			if ok {
				return r.accept(msg)
			}
			err := r.fetch.Error()
			r.fetch = nil // it was complete or has timed out
			r.stop()
			if err != nil {
				return nil, err
			}
		case <-enough.C:
			if r.first != nil {
				r.first.mayBeDone = true // the expected message may have been removed
			}
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// ensureFetch requests messages unless a request is active. It does not use [jetstream.Consumer.Messages], which in
// nats.go 1.55.0 sometimes stops requesting more.
func (r *reader) ensureFetch(ctx context.Context) (err error) {
	if r.fetch != nil {
		return nil
	}
	ctx, r.stop = context.WithCancel(context.WithoutCancel(ctx)) // Fetch would also use a deadline of ctx
	r.fetch, err = r.consumer.Fetch(r.ahead, jetstream.FetchContext(ctx), jetstream.FetchHeartbeat(heartbeat))
	if err != nil {
		r.stop()
	}
	return err
}

// accept parses a message and checks that none is missing before it.
func (r *reader) accept(msg jetstream.Msg) (*Message, error) {
	meta, err := msg.Metadata()
	if err != nil {
		return nil, err
	}
	if r.read++; meta.Sequence.Consumer != r.read {
		return nil, fmt.Errorf("messages are missing: number %d came as number %d", r.read, meta.Sequence.Consumer)
	}
	r.seq = meta.Sequence.Stream
	m := read(msg.Subject(), msg.Headers(), msg.Data(), r.author)
	m.Sequence, m.At = r.seq, meta.Timestamp
	if r.first != nil {
		r.first.noteMessage(&m, meta.NumPending)
	}
	return &m, nil
}

// close stops the reader and deletes its consumer.
func (r *reader) close() {
	r.stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	// If this fails, the server deletes the consumer after idleThreshold.
	_ = r.stream.conn.JetStream().DeleteConsumer(ctx, r.stream.opts.Name, r.name)
}

// info requests the state of the stream.
func (s *Stream) info(ctx context.Context, opts ...jetstream.StreamInfoOpt) (*jetstream.StreamInfo, error) {
	ctx, done := s.conn.request(ctx, "")
	defer done()
	stream, err := s.conn.JetStream().Stream(ctx, s.opts.Name)
	if err != nil {
		return nil, classify(s.explain(ctx, err))
	}
	if len(opts) == 0 {
		return stream.CachedInfo(), nil
	}
	info, err := stream.Info(ctx, opts...)
	if err != nil {
		return nil, classify(because(ctx, err))
	}
	return info, nil
}

// has reports whether the stream has a message on these subjects with at least that sequence.
func (s *Stream) has(ctx context.Context, subjects string, seq uint64) (bool, error) {
	_, found, err := s.getHeader(ctx, map[string]any{"seq": seq, "next_by_subj": subjects})
	return found, err
}

// getHeader returns the encoded header of the message that a request selects. It asks the leader, because replicas may
// not have the newest messages yet. The direct reads of [jetstream.Stream] may ask a replica, and need another
// permission.
func (s *Stream) getHeader(ctx context.Context, request map[string]any) (header []byte, found bool, err error) {
	ctx, done := s.conn.request(ctx, "")
	defer done()
	// With the setting strict, NATS 2.11 refuses unknown fields such as no_hdr.
	body, err := json.Marshal(request)
	if err != nil {
		return nil, false, err
	}
	answer, err := s.conn.now().RequestWithContext(ctx, s.conn.api()+"STREAM.MSG.GET."+s.opts.Name, body)
	if err != nil {
		return nil, false, classify(because(ctx, err))
	}
	var out struct {
		Error   *jetstream.APIError `json:"error"`
		Message struct {
			Header []byte `json:"hdrs"`
		} `json:"message"`
	}
	if err := json.Unmarshal(answer.Data, &out); err != nil {
		return nil, false, classify(err)
	}
	switch {
	case out.Error == nil:
		return out.Message.Header, true, nil
	case out.Error.ErrorCode == jetstream.JSErrCodeMessageNotFound:
		return nil, false, nil
	default:
		return nil, false, classify(out.Error)
	}
}
