package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
	"slices"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/graph/internal/encodehook"
)

// Estimates of the memory that gqlgen holds until it has encoded an answer, in bytes.
const (
	memoryPerResult  = 48
	memoryPerElement = 1 << 10 // an object in a list, with its part of the goroutines that exist at one time
	memoryPerError   = 2 << 10
	// chargeStep is the growth of the estimate after which it is charged again.
	chargeStep = 64 << 10
)

// execution runs the responses of one operation, one at a time, within the budget of answers.
type execution struct {
	kind ast.Operation
	// waits says that a response cannot be executed again, so that Encode waits for memory itself.
	waits bool

	draft  *draft // nil between responses
	passes int    // times that the present response was marshalled
	err    error  // of Encode
}

var _ encodehook.Encoder = (*execution)(nil)

// newExecution must be called before the operation is dispatched.
func newExecution(operation *graphql.OperationContext) *execution {
	e := &execution{kind: operation.Operation.Operation}
	if e.kind == ast.Mutation { // it must not be aborted between two fields
		e.waits = true
	} else {
		operation.ResolverMiddleware = e.resolveField
	}
	return e
}

// resolveField charges the result of a field. Once the budget has refused that, all further fields are null.
func (e *execution) resolveField(ctx context.Context, resolve graphql.Resolver) (any, error) {
	d := e.draft
	if d == nil {
		return resolve(ctx)
	}
	if d.isAborted.Load() {
		return graphql.Null, nil
	}
	result, err := resolve(ctx)
	amount := int64(memoryPerResult)
	if err != nil {
		amount = memoryPerError
	} else if value := reflect.ValueOf(result); value.Kind() == reflect.Slice {
		amount += memoryOfList(value)
	}
	if isWithinStep := d.values.Add(amount)%chargeStep >= amount; isWithinStep {
		return result, err
	}
	if d.isTooLarge(0) || !d.tryCharge(0) {
		d.isAborted.Store(true)
		return graphql.Null, nil
	}
	return result, err
}

func memoryOfList(list reflect.Value) int64 {
	length := int64(list.Len())
	switch list.Type().Elem().Kind() {
	case reflect.Uint8:
		return length
	case reflect.Pointer, reflect.Struct, reflect.Interface:
		return length * memoryPerElement
	default:
		return length * memoryPerResult
	}
}

// Encode implements encodehook.Encoder. It writes the data inside its response, which saves a copy.
func (e *execution) Encode(ctx context.Context, data graphql.Marshaler) []byte {
	d := e.draft
	write := func(io.Writer) {
		e.passes++
		if e.kind == ast.Subscription { // gqlgen resolves an event while it marshals it
			d.values.Store(0)
		}
		_, _ = d.WriteString(dataOpening)
		data.MarshalGQL(d)
		_, _ = d.WriteString("}")
	}
	e.err = d.writeText(write)
	for e.waits && errors.Is(e.err, errNoMemory) {
		if e.err = d.awaitMemory(ctx); e.err == nil {
			e.err = d.writeText(write)
		}
	}
	if e.err != nil {
		return nil
	}
	return dataOf(d.text)
}

func dataOf(response []byte) []byte { return response[len(dataOpening) : len(response)-1] }

// run executes one response into a draft. The response is nil at the end of the operation.
func (e *execution) run(ctx context.Context, d *draft, respond graphql.ResponseHandler) (*graphql.Response, error) {
	e.draft, e.passes, e.err = d, 0, nil
	defer func() { e.draft = nil }()
	response := respond(encodehook.WithEncoder(ctx, e))
	if e.err != nil || response == nil {
		return nil, e.err
	}
	if d.isAborted.Load() { // an executor without the hook has encoded the missing fields as null
		return nil, d.shortage()
	}
	if e.kind == ast.Subscription && e.passes > 1 {
		response.Errors = firstOfEachPath(response.Errors)
	}
	return response, nil
}

func firstOfEachPath(errs gqlerror.List) gqlerror.List {
	seen := map[string]bool{}
	return slices.DeleteFunc(errs, func(e *gqlerror.Error) bool {
		path := e.Path.String()
		isRepeated := seen[path]
		seen[path] = true
		return isRepeated
	})
}

// finishResponse returns the answer for a response that was executed into the draft.
func (d *draft) finishResponse(response *graphql.Response) answer {
	hasOwnData := d.text != nil && bytes.Equal(response.Data, dataOf(d.text)) // a middleware can replace it
	switch {
	case !hasOwnData || len(response.Extensions) > 0:
	case len(response.Errors) == 0:
		return d.finish(d.text)
	case len(d.text) > trivialAnswer: // package json would copy the data twice
		text := append(d.text[:len(d.text)-1], `,"errors":`...)
		return d.finish(append(append(text, encodeJSON(response.Errors)...), '}'))
	}
	return d.finish(encodeJSON(response))
}
