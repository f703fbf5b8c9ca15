// Package encodehook lets the transport provide the memory for the text of an answer. generated.NewLimitedSchema
// calls Encode where gqlgen would fill a buffer without a limit, and shortcuts ask a Limiter.
package encodehook

import (
	"bytes"
	"context"

	"github.com/99designs/gqlgen/graphql"
)

// Encoder encodes the data of responses.
type Encoder interface {
	// Encode returns data as JSON, or nil if there is no memory for it. It may marshal data more than once.
	Encode(ctx context.Context, data graphql.Marshaler) []byte
}

// Limiter limits a buffer that its caller fills.
type Limiter interface {
	// Allows reports whether the buffer may have a size in bytes. After false, its content is discarded.
	Allows(size int) bool
}

type (
	encoderKey struct{}
	limiterKey struct{}
)

// WithLimiter returns a context that has a Limiter.
func WithLimiter(ctx context.Context, limiter Limiter) context.Context {
	return context.WithValue(ctx, limiterKey{}, limiter)
}

// LimiterOf returns the Limiter of a context, or nil.
func LimiterOf(ctx context.Context) Limiter {
	limiter, _ := ctx.Value(limiterKey{}).(Limiter)
	return limiter
}

// WithEncoder returns a context in which Encode uses an Encoder.
func WithEncoder(ctx context.Context, encoder Encoder) context.Context {
	return context.WithValue(ctx, encoderKey{}, encoder)
}

// Encode returns data as JSON. Without an Encoder in the context, there is no limit.
func Encode(ctx context.Context, data graphql.Marshaler) []byte {
	if encoder, ok := ctx.Value(encoderKey{}).(Encoder); ok {
		return encoder.Encode(ctx, data)
	}
	var text bytes.Buffer
	data.MarshalGQL(&text)
	return text.Bytes()
}
