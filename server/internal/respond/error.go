package respond

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strconv"

	"github.com/muster-cloud/muster/model"
)

// Error responds with a GraphQL error body and the HTTP status of the error's code.
func Error(w http.ResponseWriter, e *model.Error) {
	ErrorStatus(w, e.Code.HTTPStatus(), e)
}

// ErrorStatus is Error with a more precise status than that of the code.
func ErrorStatus(w http.ResponseWriter, status int, e *model.Error) {
	type graphQLError struct {
		Message    string         `json:"message"`
		Extensions map[string]any `json:"extensions"`
	}
	extensions := map[string]any{}
	maps.Copy(extensions, e.Details)
	extensions["code"] = e.Code
	if e.Field != "" {
		extensions["field"] = e.Field
	}
	body, err := json.Marshal(map[string]any{"errors": []graphQLError{{Message: e.Message, Extensions: extensions}}})
	if err != nil {
		http.Error(w, e.Message, status)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)+1))
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n'))
}

// LookupError responds to a failed lookup. If the feed is unavailable, the client is told when to try again.
func LookupError(w http.ResponseWriter, err error) {
	known := publicError(err)
	if known.Code == model.Unavailable {
		w.Header().Set("Retry-After", "5")
	}
	Error(w, known)
}

// publicError replaces an internal error with a general message.
func publicError(err error) *model.Error {
	known, _ := errors.AsType[*model.Error](err)
	return cmp.Or(known, model.Errorf(model.Internal, "internal error: see the server's log"))
}

// Refusal responds with an error. Internal errors are replaced with a general message.
func Refusal(w http.ResponseWriter, err error) {
	known := publicError(err)
	switch known.Code {
	case model.Unauthenticated:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case model.Limit:
		w.Header().Set("Retry-After", "6")
	}
	w.Header().Set("Connection", "close") // do not read the rest of the body
	Error(w, known)
}

// Result responds with JSON, or with an error.
func Result(w http.ResponseWriter, result any, err error) {
	if err != nil {
		Refusal(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_ = json.NewEncoder(w).Encode(result)
}
