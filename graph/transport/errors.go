package transport

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime/debug"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/99designs/gqlgen/graphql/errcode"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/model"
)

// mayHaveHappened ends the error of an operation whose outcome is unknown.
const mayHaveHappened = "a mutation may still have happened: retry it, with the same requestId if it has one"

// present converts an error for clients. A *model.Error retains its code, and errors in the document or its arguments
// are INVALID. Any other error is logged and becomes INTERNAL with a reference to the log.
func (h *Handler) present(ctx context.Context, err error) *gqlerror.Error {
	shown := &gqlerror.Error{}
	from, isGQL := errors.AsType[*gqlerror.Error](err)
	if isGQL {
		shown.Path, shown.Locations = from.Path, from.Locations
	}
	if known, ok := errors.AsType[*model.Error](err); ok && known.Code != model.Internal {
		placed := *known
		placed.Field = h.placeField(ctx, known.Field)
		return fill(shown, &placed)
	}
	switch {
	case errors.Is(err, errBusy):
		return fill(shown, busy())
	case isGQL && fromParser(from):
		shown.Path = nil // the path names a variable, not a field of the response
		return fill(shown,
			&model.Error{Code: model.Invalid, Message: shorten(from.Message), Field: variableOf(ctx, from.Path)})
	case isGQL && inArguments(ctx):
		return fill(shown, invalidArgument(argumentOf(ctx, from.Path), shorten(from.Message)))
	case errors.Is(err, context.DeadlineExceeded):
		return fill(shown, model.Errorf(model.Unavailable,
			"the operation was aborted after %s; %s", h.options.OperationTime, mayHaveHappened))
	case errors.Is(err, context.Canceled):
		return fill(shown, model.Errorf(model.Unavailable, "the operation was cancelled; %s", mayHaveHappened))
	}
	return fill(shown, h.internal(ctx, err))
}

// internal logs an error and returns the error for the client.
func (h *Handler) internal(ctx context.Context, err error) *model.Error {
	h.count.internal.Add(1)
	reference := strings.ToLower(rand.Text()[:12])
	attributes := []slog.Attr{slog.String("reference", reference), slog.Any("err", err)}
	if graphql.HasOperationContext(ctx) {
		attributes = append(attributes, slog.String("operation", graphql.GetOperationContext(ctx).OperationName))
	}
	h.options.Logger.LogAttrs(ctx, slog.LevelError, "internal error", attributes...)
	return &model.Error{
		Code:    model.Internal,
		Message: "internal error: see the server's log for the reference " + reference,
		Details: map[string]any{"reference": reference},
	}
}

func fill(shown *gqlerror.Error, e *model.Error) *gqlerror.Error {
	shown.Message = e.Message
	shown.Extensions = make(map[string]any, len(e.Details)+2)
	maps.Copy(shown.Extensions, e.Details)
	shown.Extensions["code"] = e.Code
	if e.Field != "" {
		shown.Extensions["field"] = e.Field
	}
	return shown
}

// fromParser reports whether the error is about the document or its variables.
func fromParser(e *gqlerror.Error) bool {
	code, _ := e.Extensions["code"].(string)
	return code == errcode.ParseFailed || code == errcode.ValidationFailed
}

// inArguments reports whether gqlgen failed to read the arguments of a field. It sets Args afterwards.
func inArguments(ctx context.Context) bool {
	fc := graphql.GetFieldContext(ctx)
	return fc != nil && fc.Args == nil && fc.Field.Field != nil && fc.Field.Definition != nil &&
		len(fc.Field.Definition.Arguments) > 0
}

// invalidArgument returns the error for a value that a scalar refuses. Its message begins with the field, if known.
func invalidArgument(field, message string) *model.Error {
	if field == "" {
		return model.Errorf(model.Invalid, "%s", message)
	}
	return model.InvalidField(field, "%s", message)
}

// shorten limits a text that quotes the request.
func shorten(text string) string {
	if len(text) <= maxErrorBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxErrorBytes], "") + "…"
}

// recovered converts a panic into an error.
func recovered(_ context.Context, v any) error {
	return fmt.Errorf("panic: %v\n%s", v, debug.Stack())
}

// failure returns a list with one error, converted for clients.
func (h *Handler) failure(ctx context.Context, err error) gqlerror.List {
	return gqlerror.List{h.present(ctx, err)}
}

// rejected converts the first errors of CreateOperationContext for clients.
func (h *Handler) rejected(ctx context.Context, operation *graphql.OperationContext, found gqlerror.List) error {
	found = found[:min(len(found), maxErrors)]
	for _, e := range found {
		if e.Rule == rules.FieldsOnCorrectTypeRule.Name && h.options.Version != "" {
			e.Extensions["serverVersion"] = h.options.Version
		}
	}
	return &rejectedError{h.exec.DispatchError(graphql.WithOperationContext(ctx, operation), found).Errors}
}
