package registration

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
)

// The headers of messages.
const (
	headerRollup  = "Nats-Rollup"
	headerTTL     = "Nats-TTL"
	headerStream  = "Nats-Expected-Stream"
	headerAfter   = "Nats-Expected-Last-Subject-Sequence"
	headerReason  = "Nats-Marker-Reason"
	headerOrigin  = "Muster-Origin"
	rollupSubject = "sub"

	// headerDetail refines headerReason, in which ccm's readers refuse any word that they don't know.
	headerDetail  = "Muster-Reason"
	detailRetired = "Retired"
)

// Error codes of the server.
const (
	errCodeNoPeers                jetstream.ErrorCode = 10005
	errCodeNoLeader               jetstream.ErrorCode = 10008
	errCodeNoStorage              jetstream.ErrorCode = 10047
	errCodeOverlap                jetstream.ErrorCode = 10065
	errCodeWrongLastSequence      jetstream.ErrorCode = 10071
	errCodeNoCluster              jetstream.ErrorCode = 10074
	errCodeMaxBytesRequired       jetstream.ErrorCode = 10113
	errCodeWrongLastSequenceConst jetstream.ErrorCode = 10164
)

// Errors of a Publisher.
var (
	// ErrUnavailable: the server could not be reached or did not answer. The message may have been stored.
	ErrUnavailable = errors.New("the discovery feed cannot be reached")
	// ErrOvertaken: the last message on the subject is not the expected one.
	ErrOvertaken = errors.New("somebody else has written the entry")
	// ErrRefused: the server refuses the message, and would refuse it again.
	ErrRefused = errors.New("the discovery feed refuses the entry")
)

// errNotConnected is the most common cause of ErrUnavailable.
var errNotConnected = errors.New("there is no connection to the NATS server")

// Kind is the kind of a Publisher.
type Kind string

// The kinds of Publisher.
const (
	JetStream Kind = "jetstream" // acknowledged messages in a stream
	Plain     Kind = "nats"      // messages without acknowledgement
	Noop      Kind = "noop"      // nothing is published
)

// Publisher publishes and removes entries.
//
// Each write has the expected sequence of the last message on its subject, or 0 for none. If the last message is
// another one, the server rejects the write, so a delayed message has no effect. Errors are ErrUnavailable,
// ErrOvertaken or ErrRefused.
type Publisher interface {
	// Publish publishes a valid entry and returns its sequence.
	Publish(ctx context.Context, r *model.Registration, after uint64) (uint64, error)
	// Remove replaces an entry by a marker, which informs followers that it is gone, and returns the marker's sequence.
	Remove(ctx context.Context, subject string, after uint64) (uint64, error)
	// Retire is Remove with a marker that says that the entry is retired; see [FindRetired].
	Retire(ctx context.Context, subject string, after uint64) (uint64, error)
	// Last returns the last message on a subject, or nil when there is none.
	Last(ctx context.Context, subject string) (*Message, error)
	Kind() Kind
}

// jetStream is the Publisher with acknowledged messages.
type jetStream struct {
	stream *Stream
	origin string
}

// NewJetStream returns a Publisher for a stream. origin is the uid of the cluster, which its messages carry.
func NewJetStream(stream *Stream, origin string) Publisher { return &jetStream{stream, origin} }

func (p *jetStream) Kind() Kind { return JetStream }

func (p *jetStream) Publish(ctx context.Context, r *model.Registration, after uint64) (uint64, error) {
	return p.publish(ctx, Subject(r), r, after)
}

func (p *jetStream) publish(ctx context.Context, subject string, r *model.Registration, after uint64) (uint64, error) {
	data, err := Encode(r)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	msg := &nats.Msg{Subject: subject, Data: data, Header: nats.Header{}}
	if r.TTL != nil {
		msg.Header.Set(headerTTL, model.FormatRegistrationTTL(*r.TTL))
	}
	return p.send(ctx, msg, after)
}

func (p *jetStream) Remove(ctx context.Context, subject string, after uint64) (uint64, error) {
	return p.send(ctx, marker(subject, p.stream.MaxAge()), after)
}

func (p *jetStream) Retire(ctx context.Context, subject string, after uint64) (uint64, error) {
	return p.send(ctx, retirementMarker(subject, p.stream.MaxAge()), after)
}

// retirementMarker returns the message that replaces a retired entry.
func retirementMarker(subject string, ttl time.Duration) *nats.Msg {
	msg := marker(subject, ttl)
	msg.Header.Set(headerDetail, detailRetired)
	return msg
}

// marker returns the message that replaces a removed entry.
func marker(subject string, ttl time.Duration) *nats.Msg {
	return &nats.Msg{Subject: subject, Header: nats.Header{
		headerReason: {string(Removed)}, headerRollup: {rollupSubject}, headerTTL: {ttl.String()},
	}}
}

func (p *jetStream) setCommonHeaders(msg *nats.Msg) {
	msg.Header.Set(headerRollup, rollupSubject)
	msg.Header.Set(headerStream, p.stream.opts.Name)
	msg.Header.Set(headerOrigin, p.origin)
}

func (p *jetStream) send(ctx context.Context, msg *nats.Msg, after uint64) (uint64, error) {
	ctx, done := p.stream.conn.request(ctx, msg.Subject)
	defer done()
	p.setCommonHeaders(msg)
	msg.Header.Set(headerAfter, strconv.FormatUint(after, 10))
	// No retries here: the caller retries with the entry that is desired then.
	ack, err := p.stream.conn.JetStream().PublishMsg(ctx, msg, jetstream.WithRetryAttempts(0))
	if err != nil {
		return 0, classify(because(ctx, err))
	}
	return ack.Sequence, nil
}

func (p *jetStream) Last(ctx context.Context, subject string) (*Message, error) {
	ctx, done := p.stream.conn.request(ctx, "")
	defer done()
	stream, err := p.stream.conn.JetStream().Stream(ctx, p.stream.opts.Name)
	if err != nil {
		return nil, classify(because(ctx, err))
	}
	raw, err := stream.GetLastMsgForSubject(ctx, subject)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, classify(because(ctx, err))
	}
	m := read(raw.Subject, raw.Header, raw.Data, nil)
	m.Sequence, m.At = raw.Sequence, raw.Time
	return &m, nil
}

// classify wraps an error with its kind. Unknown errors count as temporary, because a useless retry is cheaper than a
// missing one.
func classify(err error) error {
	api, ok := errors.AsType[*jetstream.APIError](err)
	denied, isDenied := errors.AsType[*denial](err)
	switch {
	case isDenied && denied.entry:
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case ok && (api.ErrorCode == errCodeWrongLastSequence || api.ErrorCode == errCodeWrongLastSequenceConst):
		return fmt.Errorf("%w: %w", ErrOvertaken, err)
	case ok && api.Code >= 400 && api.Code < 500 && api.ErrorCode != jetstream.JSErrCodeStreamNotFound:
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case errors.Is(err, nats.ErrReconnectBufExceeded):
		err = errNotConnected // the client's error when it is disconnected and may not buffer
	case errors.Is(err, nats.ErrMaxPayload) || errors.Is(err, nats.ErrBadSubject):
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// plain is the Publisher without acknowledgements.
type plain struct{ conn *Conn }

// NewPlain returns a Publisher of plain NATS messages, with the same subjects and entries but without headers and
// acknowledgements.
func NewPlain(conn *Conn) Publisher { return &plain{conn} }

func (p *plain) Kind() Kind { return Plain }

func (p *plain) Publish(_ context.Context, r *model.Registration, _ uint64) (uint64, error) {
	data, err := Encode(r)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return 0, p.send(&nats.Msg{Subject: Subject(r), Data: data})
}

// Remove sends the same marker as in a stream, because receivers have no other sign that an entry is gone.
func (p *plain) Remove(_ context.Context, subject string, _ uint64) (uint64, error) {
	return 0, p.send(marker(subject, DefaultMaxAge))
}

func (p *plain) Retire(_ context.Context, subject string, _ uint64) (uint64, error) {
	return 0, p.send(retirementMarker(subject, DefaultMaxAge))
}

func (p *plain) send(msg *nats.Msg) error {
	p.conn.renew()
	if err := p.conn.now().PublishMsg(msg); err != nil {
		return classify(err)
	}
	return nil
}

func (p *plain) Last(context.Context, string) (*Message, error) { return nil, nil }

// noop is the Publisher that publishes nothing.
type noop struct{}

// NewNoop returns a Publisher that does nothing and always succeeds.
func NewNoop() Publisher { return noop{} }

func (noop) Kind() Kind { return Noop }

func (noop) Publish(context.Context, *model.Registration, uint64) (uint64, error) { return 0, nil }

func (noop) Remove(context.Context, string, uint64) (uint64, error) { return 0, nil }

func (noop) Retire(context.Context, string, uint64) (uint64, error) { return 0, nil }

func (noop) Last(context.Context, string) (*Message, error) { return nil, nil }
