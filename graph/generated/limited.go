package generated

import (
	"context"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/internal/encodehook"
)

// NewLimitedSchema is like NewExecutableSchema, but lets the transport limit the memory of answers. gqlgen's own Exec
// writes each answer to a buffer without a limit, so a query of 545 bytes could take 708 MB. config.Schema is required.
//
// This function is in the generated package because it needs gqlgen's unexported functions for the root types.
func NewLimitedSchema(config Config) graphql.ExecutableSchema {
	return limitedSchema{NewExecutableSchema(config)}
}

// limitedSchema embeds the interface to hide the method VariableCoercer. With that method, gqlgen decodes each scalar of
// a variable twice, and a wrong scalar fails the whole request instead of its field.
type limitedSchema struct{ graphql.ExecutableSchema }

// Exec implements graphql.ExecutableSchema. It sends no further responses for @defer: gqlgen defers only fields that it
// resolves concurrently, and muster's plugin turns that off.
func (s limitedSchema) Exec(ctx context.Context) graphql.ResponseHandler {
	request := graphql.GetOperationContext(ctx)
	execution := newExecutionContext(request, s.ExecutableSchema.(*executableSchema), nil)
	fields := request.Operation.SelectionSet

	var next func(context.Context) graphql.Marshaler
	switch request.Operation.Operation {
	case ast.Query:
		next = resolveOnce(execution._Query, fields)
	case ast.Mutation:
		next = resolveOnce(execution._Mutation, fields)
	default:
		next = execution._Subscription(ctx, fields)
	}
	return func(ctx context.Context) *graphql.Response {
		data := next(ctx)
		if data == nil {
			return nil
		}
		return &graphql.Response{Data: encodehook.Encode(ctx, data)}
	}
}

// resolveOnce returns a function that resolves the fields at its first call, and returns nil at later calls.
func resolveOnce(
	resolve func(context.Context, ast.SelectionSet) graphql.Marshaler, fields ast.SelectionSet,
) func(context.Context) graphql.Marshaler {
	isResolved := false
	return func(ctx context.Context) graphql.Marshaler {
		if isResolved {
			return nil
		}
		isResolved = true
		return resolve(ctx, fields)
	}
}
