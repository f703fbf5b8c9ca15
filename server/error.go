package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strconv"

	"github.com/muster-cloud/muster/model"
)

// writeError responds with a GraphQL error body and the HTTP status of the error's code.
func writeError(w http.ResponseWriter, e *model.Error) {
	writeErrorStatus(w, e.Code.HTTPStatus(), e)
}

// writeErrorStatus is writeError with a more precise status than that of the code.
func writeErrorStatus(w http.ResponseWriter, status int, e *model.Error) {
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

func refuseDiscovery(w http.ResponseWriter, err error) {
	known := publicError(err)
	if known.Code == model.Unavailable {
		w.Header().Set("Retry-After", "5")
	}
	writeError(w, known)
}

// publicError replaces an internal error with a general message.
func publicError(err error) *model.Error {
	known, _ := errors.AsType[*model.Error](err)
	return cmp.Or(known, model.Errorf(model.Internal, "internal error: see the server's log"))
}
