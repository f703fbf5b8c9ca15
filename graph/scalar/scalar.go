// Package scalar converts the custom scalars of the schema: Time, Duration, Cursor, Map and Bytes.
//
// Invalid input is refused with a message that names the expected format.
package scalar

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

// MarshalTime writes RFC 3339 text in UTC, or null for the zero time.
func MarshalTime(t time.Time) graphql.Marshaler {
	if t.IsZero() {
		return graphql.Null
	}
	return quoted(t.UTC().Format(time.RFC3339Nano))
}

// UnmarshalTime reads RFC 3339 text.
func UnmarshalTime(v any) (time.Time, error) {
	s, ok := v.(string)
	if !ok {
		return time.Time{}, fmt.Errorf("a Time is RFC 3339 text such as \"2026-01-02T15:04:05Z\"")
	}
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is not a Time: write RFC 3339 such as \"2026-01-02T15:04:05Z\"", s)
	}
	return t.UTC(), nil
}

// MarshalDuration writes a duration in Go's format, such as "1m30s".
func MarshalDuration(d time.Duration) graphql.Marshaler { return quoted(d.String()) }

// UnmarshalDuration reads a duration such as "30", "5m" or "1d12h". "never" becomes model.RegistrationTTLForever,
// which is negative and so refused by every field but an entry's TTL.
func UnmarshalDuration(v any) (time.Duration, error) {
	s, ok := v.(string)
	if !ok {
		return 0, fmt.Errorf("a Duration is text such as \"10s\" or \"1h30m\"")
	}
	if units.IsNever(s) {
		return model.RegistrationTTLForever, nil
	}
	d, err := units.Duration(s)
	if err != nil {
		return 0, fmt.Errorf("%.80q is not a Duration: %w", s, err)
	}
	return d, nil
}

// MarshalCursor writes a cursor as opaque text.
func MarshalCursor(c model.Cursor) graphql.Marshaler { return quoted(c.String()) }

// UnmarshalCursor reads a cursor that MarshalCursor wrote.
func UnmarshalCursor(v any) (model.Cursor, error) {
	s, ok := v.(string)
	if !ok {
		return model.Cursor{}, fmt.Errorf("a Cursor is opaque text from an earlier response of the server")
	}
	return model.ParseCursor(s)
}

// MarshalMap writes an object with sorted keys. A nil map becomes an empty object.
func MarshalMap(m model.Map) graphql.Marshaler {
	return graphql.WriterFunc(func(w io.Writer) {
		if m == nil {
			m = model.Map{}
		}
		b, _ := json.Marshal(m) // cannot fail for strings
		_, _ = w.Write(b)
	})
}

// UnmarshalMap reads an object with string values.
func UnmarshalMap(v any) (model.Map, error) {
	object, ok := v.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("a Map is an object whose values are strings, such as {zone: \"a\"}")
	}
	m := make(model.Map, len(object))
	for key, value := range object {
		s, ok := value.(string)
		if !ok {
			return nil, fmt.Errorf("the value of %q in a Map must be a string: quote it", key)
		}
		m[key] = s
	}
	return m, nil
}

// MarshalBytes writes base64 text.
func MarshalBytes(b []byte) graphql.Marshaler {
	return graphql.WriterFunc(func(w io.Writer) {
		_, _ = w.Write(append(base64.StdEncoding.AppendEncode([]byte{'"'}, b), '"')) // base64 needs no escapes
	})
}

// UnmarshalBytes reads base64 text.
func UnmarshalBytes(v any) ([]byte, error) {
	s, ok := v.(string)
	if !ok {
		return nil, fmt.Errorf("a Bytes value is base64 text")
	}
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		return nil, fmt.Errorf("the value is not valid base64: %w", err)
	}
	return b, nil
}

func quoted(s string) graphql.Marshaler {
	return graphql.WriterFunc(func(w io.Writer) { _, _ = io.WriteString(w, strconv.Quote(s)) })
}
