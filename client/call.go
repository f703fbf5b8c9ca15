package client

import (
	"context"
	"errors"
	"net/http/httptrace"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// caller sends the generated operations. Each attempt ends within Options.Timeout, and each error is a *model.Error.
// After an error the answer is empty, so a method can return a field of the answer beside the error.
type caller struct {
	client       *Client
	api          graphql.Client
	repeats      bool // the operation is idempotent, and is retried while the server is UNAVAILABLE
	isPatient    bool // a sent mutation waits for its answer, even if the client moves to another server
	removes      bool // NOT_FOUND for a repetition means that the earlier attempt has succeeded
	keepsPartial bool // after an error, the answer keeps the fields that the server has resolved
}

var _ graphql.Client = caller{}

// MakeRequest implements graphql.Client.
func (c caller) MakeRequest(ctx context.Context, request *graphql.Request, response *graphql.Response) error {
	if isMutation(request) {
		if c.isPatient {
			ctx = context.WithValue(ctx, patienceKey{}, true)
		}
		return c.mutate(ctx, request, response.Data)
	}
	return c.send(ctx, request, response.Data)
}

// send makes all attempts of a request.
func (c caller) send(ctx context.Context, request *graphql.Request, answer any) error {
	if !c.repeats {
		return c.attempt(ctx, request, answer)
	}
	options := &c.client.options
	if options.Within > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, options.Within)
		defer cancel()
	}
	pauses := delay.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.5}
	var last error
	var wasSent atomic.Bool
	if isMutation(request) {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { wasSent.Store(true) }})
	}
	for try := uint(1); ; try++ {
		mayBeDone := wasSent.Load()
		err := c.attempt(ctx, request, answer)
		if mayBeDone {
			err = c.judgeRepetition(err)
		}
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // an attempt that was cut short says less than the one before
			last = err
		}
		mayRetry := model.CodeOf(err) == model.Unavailable && !isOfPull(err) && try < options.Tries
		if !mayRetry || !delay.Sleep(ctx, pauses.Next()) {
			return last
		}
	}
}

// judgeRepetition returns the result of a mutation that was repeated, because the answer to an attempt was lost.
func (c caller) judgeRepetition(err error) error {
	refusal, _ := errors.AsType[*model.Error](err)
	switch code := model.CodeOf(err); {
	case code == model.NotFound && c.removes:
		return nil
	case refusal != nil && (code == model.NotFound || code == model.Conflict):
		noted := *refusal
		noted.Message += " (an earlier attempt, which got no answer, may have done the work)"
		return &noted
	}
	return err
}

// byID returns the caller for a mutation that asks for a state of an instance or a service. A name is never sent twice,
// because a successor can take it between the attempts.
func (c *Client) byID[ID ~string](id ID) caller {
	if naming.IsInstanceID(string(id)) || naming.IsServiceID(string(id)) {
		return c.repeating
	}
	return c.once
}

// attempt sends a request once, and reads its data into the struct to which answer points.
func (c caller) attempt(ctx context.Context, request *graphql.Request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, c.client.options.Timeout)
	defer cancel()
	err := c.api.MakeRequest(ctx, request, &graphql.Response{Data: answer})
	if err == nil {
		return nil
	}
	if !c.keepsPartial {
		reflect.ValueOf(answer).Elem().SetZero()
	}
	return c.client.fromCall(err)
}

// required returns the object of an answer, or INTERNAL if the call has succeeded without it.
func (c *Client) required[T any](object *T, err error) (*T, error) {
	if err == nil && object == nil {
		return nil, model.Errorf(model.Internal, "%s answered without the requested data: see its log", c.address())
	}
	return object, err
}

// found returns the object of an answer, or NOT_FOUND with a message if the call has succeeded without it.
func found[T any](object *T, err error, format string, args ...any) (*T, error) {
	if err == nil && object == nil {
		return nil, model.Errorf(model.NotFound, format, args...)
	}
	return object, err
}

// orZero returns the payload of a response, or an empty one for null.
func orZero[P any](payload *P) *P {
	if payload == nil {
		return new(P)
	}
	return payload
}
