package transport

import (
	"encoding/json"

	"github.com/vektah/gqlparser/v2/gqlerror"
)

// dataOpening begins a response without errors.
const dataOpening = `{"data":`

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
