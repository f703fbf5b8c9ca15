package registration

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
)

// batchPublisher is a Publisher that can send several entries before it waits for the first acknowledgement.
type batchPublisher interface {
	// publishAll publishes the encoded entries of jobs, and returns for each what Publish would.
	publishAll(ctx context.Context, jobs []job) []receipt
}

var (
	_ batchPublisher = (*jetStream)(nil)
	_ batchPublisher = permittedBatches{}
)

// receipt is the result of one message in a batch.
type receipt struct {
	seq uint64
	err error
}

// receipts collects the first result of each message.
type receipts struct {
	all     []receipt
	missing int
}

func (r *receipts) record(number int, seq uint64, err error) {
	if number < 0 || number >= len(r.all) || r.all[number].seq != 0 || r.all[number].err != nil {
		return
	}
	if err != nil {
		err = classify(err)
	}
	r.all[number] = receipt{seq, err}
	r.missing--
}

// failMissing ends the messages without a result.
func (r *receipts) failMissing(err error) {
	for number := range r.all {
		r.record(number, 0, err)
	}
}

func (p *jetStream) publishAll(ctx context.Context, jobs []job) []receipt {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results := receipts{make([]receipt, len(jobs)), len(jobs)}
	losses, stop := p.stream.conn.watchLosses(jobs)
	defer stop()

	conn := p.stream.conn.now()
	inbox := conn.NewInbox() + "."
	answers := make(chan *nats.Msg, len(jobs))
	subscription, err := conn.ChanSubscribe(inbox+"*", answers)
	if err != nil {
		results.failMissing(err)
		return results.all
	}
	defer func() { _ = subscription.Unsubscribe() }() // fails only on a closed connection

	msg := &nats.Msg{Header: nats.Header{}} // the client copies what it sends
	p.setCommonHeaders(msg)
	for number, j := range jobs {
		msg.Subject = j.subject
		msg.Reply = inbox + strconv.Itoa(number)
		msg.Data = j.data
		msg.Header.Set(headerAfter, strconv.FormatUint(j.seq, 10))
		msg.Header.Del(headerTTL)
		if j.want.TTL != nil {
			msg.Header.Set(headerTTL, model.FormatRegistrationTTL(*j.want.TTL))
		}
		if err := conn.PublishMsg(msg); err != nil {
			results.record(number, 0, err)
		}
	}
	for results.missing > 0 {
		select {
		case answer := <-answers:
			if number, err := strconv.Atoi(strings.TrimPrefix(answer.Subject, inbox)); err == nil {
				seq, err := parseAcknowledgement(answer)
				results.record(number, seq, err)
			}
		case l := <-losses:
			results.record(l.number, 0, l.err)
		case <-ctx.Done():
			results.failMissing(ctx.Err())
		}
	}
	return results.all
}

// parseAcknowledgement returns the sequence of a stored message, or why it was not stored.
func parseAcknowledgement(answer *nats.Msg) (uint64, error) {
	if len(answer.Data) == 0 { // the status "no responders"
		return 0, jetstream.ErrNoStreamResponse
	}
	var ack struct {
		Error    *jetstream.APIError `json:"error"`
		Sequence uint64              `json:"seq"`
	}
	switch err := json.Unmarshal(answer.Data, &ack); {
	case err == nil && ack.Error != nil:
		return 0, ack.Error
	case err != nil || ack.Sequence == 0:
		return 0, errors.Join(jetstream.ErrInvalidJSAck, err)
	}
	return ack.Sequence, nil
}

// loss says why a message of a batch will get no answer.
type loss struct {
	number int
	err    error
}

// watchLosses reports the jobs whose message the server denies or whose connection is lost, until stop is called.
func (c *Conn) watchLosses(jobs []job) (_ <-chan loss, stop func()) {
	losses := make(chan loss, len(jobs))
	waits := make([]wait, len(jobs))
	c.mu.Lock()
	defer c.mu.Unlock()
	for number, j := range jobs {
		waits[number] = wait{j.subject, func(err error) { // called with c.mu held
			delete(c.waiting, &waits[number])
			losses <- loss{number, err}
		}}
		c.waiting[&waits[number]] = struct{}{}
	}
	return losses, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for number := range waits {
			delete(c.waiting, &waits[number])
		}
	}
}
