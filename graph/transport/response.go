package transport

import (
	"encoding/json"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/gqlerror"
)

// encode returns the response as JSON in a new slice, because gqlgen reuses the data of subscriptions. Without errors
// it copies the data, which is already JSON.
func encode(r *graphql.Response) []byte {
	if len(r.Errors) == 0 && len(r.Extensions) == 0 {
		b := make([]byte, 0, len(r.Data)+len(`{"data":}`))
		b = append(append(b, `{"data":`...), r.Data...)
		return append(b, '}')
	}
	return encodeJSON(r)
}

// encodeErrors returns a response without data.
func encodeErrors(errs gqlerror.List) []byte {
	return encodeJSON(struct {
		Errors gqlerror.List `json:"errors"`
	}{errs})
}

// encodeJSON encodes a value. If the details of an error cannot be encoded, it returns a general error.
func encodeJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		return []byte(`{"errors":[{"message":"internal error","extensions":{"code":"INTERNAL"}}]}`)
	}
	return b
}
