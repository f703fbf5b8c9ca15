package transport

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// rawRequest is a GraphQL request of any transport, before it is decoded.
type rawRequest struct {
	text []byte // JSON
	size int    // of the body, message or query string that carried it
}

// Reasons why a text is no request.
var (
	errMalformed      = errors.New("the text is not one GraphQL request")
	errNoQuery        = errors.New("the request has no query")
	errPersistedQuery = errors.New("the request has only the hash of a query")
)

// rejectedError has the errors of a document or of its variables, converted for clients.
type rejectedError struct{ errs gqlerror.List }

func (e *rejectedError) Error() string { return e.errs.Error() }

// forbiddenError has the response to an operation of which the caller may use no field.
type forbiddenError struct{ response []byte }

func (*forbiddenError) Error() string { return "the caller may use no field of the operation" }

// prepare decodes and validates a request, as soon as there is memory for it. Call release after its execution. ctx has
// the principal. The errors are those of this file, errBusy, or a *model.Error.
func (h *Handler) prepare(ctx context.Context, r rawRequest) (_ *graphql.OperationContext, release func(), err error) {
	var memory int64
	if !h.isTrivial(r) {
		if memory, err = h.inspect(ctx, r); err != nil {
			return nil, nil, err
		}
	}
	refund, err := h.chargeMemory(ctx, model.PrincipalOf(ctx), memory)
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if release == nil { // also after a panic
			refund()
		}
	}()
	params, err := parseParams(r.text)
	if err != nil {
		return nil, nil, err
	}
	operation, found := h.exec.CreateOperationContext(ctx, &params)
	if found != nil {
		return nil, nil, h.rejected(ctx, operation, h.withSuggestions(operation, params.Variables, found))
	}
	dropNullVariables(h.schema, operation)
	if e := h.guard.checkPlan(operation); e != nil {
		return nil, nil, h.rejected(ctx, operation, gqlerror.List{e})
	}
	if err := checkUnsetVariables(operation); err != nil {
		return nil, nil, h.rejected(ctx, operation, gqlerror.List{gqlerror.Wrap(err)})
	}
	operation.DisableIntrospection = false
	return operation, refund, nil
}

// execute executes a query or mutation, and returns its answer. A query keeps nothing while it waits for memory, and is
// then executed again. The errors are those of prepare and of ctx.
func (h *Handler) execute(ctx context.Context, operation *graphql.OperationContext, tried attempt) (answer, error) {
	h.learn(tried.key, operation)
	h.count.operations.Add(1)
	e := newExecution(operation)
	d := h.newDraft(model.PrincipalOf(ctx).Role)
	defer d.close()
	built, err := d.repeat(ctx, func() (answer, error) {
		ctx, cancel := context.WithTimeout(tried.in(ctx), h.options.OperationTime)
		defer cancel()
		respond, ctx := h.exec.DispatchOperation(ctx, operation)
		response, err := e.run(ctx, d, respond)
		if response == nil {
			return answer{}, cmp.Or(err, ctx.Err())
		}
		return d.finishResponse(response), nil
	})
	switch {
	case err == nil:
		return built, nil
	case e.kind == ast.Mutation && e.err != nil:
		return h.answerUnsentMutation(ctx, err), nil
	case model.CodeOf(err) == model.Limit:
		return answer{}, &rejectedError{h.failure(ctx, err)}
	}
	return answer{}, err
}

// answerUnsentMutation returns the answer of a mutation for whose result there was no memory. It must not look like the
// refusal of a request, which clients and proxies send again.
func (h *Handler) answerUnsentMutation(ctx context.Context, err error) answer {
	if errors.Is(err, errBusy) {
		err = model.Errorf(model.Unavailable, "there are too many large answers at once; query its result, or retry "+
			"it, with the same requestId if it has one")
	}
	shown := h.present(ctx, err)
	shown.Message = "the mutation was executed, but " + shown.Message
	return answer{text: encodeJSON(&graphql.Response{Errors: gqlerror.List{shown}})}
}

// isTrivial reports whether a request takes little memory, even if each $ in it stands for all of its variables.
func (h *Handler) isTrivial(r rawRequest) bool {
	if int64(r.size) > h.options.Limits.Body {
		return false
	}
	uses := 1 + bytes.Count(r.text, []byte("$")) + bytes.Count(r.text, []byte(`\u0024`))
	return memoryOfText(r.text)+int64(uses)*memoryOfValues(r.text) <= trivialMemory
}

// inspect checks the document, the size and the caller of a request without decoding its variables. It returns the
// memory that the request needs, and keeps nothing, so that the request can wait for that.
func (h *Handler) inspect(ctx context.Context, r rawRequest) (memory int64, _ error) {
	release, err := h.chargeMemory(ctx, model.PrincipalOf(ctx), memoryOfText(r.text))
	if err != nil {
		return 0, err
	}
	defer release()
	operation, err := h.readDocument(ctx, r.text)
	if err != nil {
		return 0, err
	}
	limits := h.options.Limits
	if int64(r.size) > limits.Body && !takesBulk(h.schema, operation.Operation) {
		return 0, h.refuse("body", "the request has %d bytes, at most %d are allowed; split it", r.size, limits.Body)
	}
	if err := h.authorize(ctx, operation.Operation); err != nil {
		return 0, err
	}
	values := memoryOfValues(r.text) + memoryOfArguments(h.schema, operation, r.text)
	if most := densestInput * max(limits.AgentBody, defaultAgentBody); values > most {
		return 0, h.refuse("body", "the request has too many JSON values: they need %d MiB of memory, at most %d MiB "+
			"are allowed; split it", values>>20+1, most>>20)
	}
	return memoryOfText(r.text) + values, nil
}

// readDocument returns the validated operation of a request, without variables.
func (h *Handler) readDocument(ctx context.Context, text []byte) (*graphql.OperationContext, error) {
	var head struct {
		Query, OperationName string
		Extensions           struct{ PersistedQuery *struct{} }
	}
	if json.Unmarshal(text, &head) != nil {
		return nil, errMalformed
	}
	if head.Query == "" {
		return nil, missingQuery(head.Extensions.PersistedQuery != nil)
	}
	params := graphql.RawParams{Query: head.Query, OperationName: head.OperationName}
	operation, found := h.exec.CreateOperationContext(ctx, &params)
	if operation.Operation == nil { // any other error is about the missing variables
		return nil, h.rejected(ctx, operation, h.withSuggestions(operation, nil, found))
	}
	return operation, nil
}

// authorize returns a forbiddenError if the caller may use none of the root fields of a query or mutation. Its response
// is the one that an execution would give.
func (h *Handler) authorize(ctx context.Context, operation *ast.OperationDefinition) error {
	if h.options.Authorize == nil || operation.Operation == ast.Subscription {
		return nil
	}
	fields := rootFields(operation.SelectionSet)
	refusals := h.options.Authorize(ctx, fields)
	if refusals == nil {
		return nil
	}
	var response graphql.Response
	data := map[string]any{}
	hasData := true
	for k, field := range fields {
		shown := h.present(ctx, refusals[k])
		shown.Path = ast.Path{ast.PathName(field.Alias)}
		shown.Locations = []gqlerror.Location{{Line: field.Position.Line, Column: field.Position.Column}}
		response.Errors = append(response.Errors, shown)
		data[field.Alias] = nil
		hasData = hasData && !field.Definition.Type.NonNull
	}
	if hasData {
		response.Data = encodeJSON(data)
	}
	return &forbiddenError{encodeJSON(&response)}
}

// parseParams decodes a request. It refuses data after the JSON object.
func parseParams(text []byte) (graphql.RawParams, error) {
	var p graphql.RawParams
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&p) != nil {
		return p, errMalformed
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return p, errMalformed
	}
	if p.Query == "" {
		return p, missingQuery(p.Extensions["persistedQuery"] != nil)
	}
	return p, nil
}

func missingQuery(hasHash bool) error {
	if hasHash {
		return errPersistedQuery
	}
	return errNoQuery
}
