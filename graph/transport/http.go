package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

const needsStream = "a subscription needs WebSocket with the subprotocol " + subprotocol +
	", or the header Accept: " + typeEvents

// exchange is an HTTP request and its response.
type exchange struct {
	h         *Handler
	w         http.ResponseWriter
	r         *http.Request
	mediaType string
	events    bool // the client accepts an event stream
	caller    model.Principal
	tried     attempt
}

// serveHTTP responds to a request. It returns true after an event stream that has not completed.
func (h *Handler) serveHTTP(w http.ResponseWriter, r *http.Request) (interrupted bool) {
	x := &exchange{h: h, w: w, r: r}
	defer func() {
		if v := recover(); v != nil {
			x.refuse(h.internal(r.Context(), recovered(r.Context(), v)))
		}
	}()
	if !x.checkHeader() {
		return false
	}
	subscription := x.serveOperation()
	return subscription != nil && x.serveEvents(subscription)
}

// checkHeader checks the media type, origin, method and key of the request. It returns false if it has responded.
func (x *exchange) checkHeader() bool {
	h, w, r := x.h, x.w, x.r
	if x.mediaType, x.events = negotiate(r.Header.Values("Accept")); x.mediaType == "" {
		x.mediaType = typeJSON
		x.refuseStatus(http.StatusNotAcceptable,
			model.Errorf(model.Invalid, "accept %s, %s or %s", typeResponse, typeJSON, typeEvents))
		return false
	}
	if h.share(w, r) {
		return false
	}
	if err := h.ownPage(r); err != nil {
		x.refuse(model.Errorf(model.Forbidden,
			"this page's origin may not call the server; allow it with --allowed-origins, or configure a proxy to "+
				"forward the header Host with its port: %w", err))
		return false
	}
	if r.Method != http.MethodGet && r.Method != http.MethodPost {
		x.refuseMethod("GET, POST", "the method %s is not served; use POST", r.Method)
		return false
	}
	if r.Header.Get("Sec-WebSocket-Key") != "" { // before authentication: browsers send their key after the upgrade
		x.refuse(model.Errorf(model.Invalid, "the WebSocket handshake arrived without its upgrade; configure the "+
			"proxy in front of the server to forward the headers Upgrade and Connection with HTTP/1.1"))
		return false
	}
	principal, err := h.options.Authenticate(r.Context(), r, nil)
	if err != nil {
		if model.CodeOf(err) == model.Unauthenticated {
			w.Header().Set("WWW-Authenticate", "Bearer")
		}
		x.refuseError(err)
		return false
	}
	h.issueOriginToken(w, r)
	x.caller = principal
	return true
}

// serveOperation reads the operation and responds, unless it returns a subscription for an event stream.
func (x *exchange) serveOperation() *graphql.OperationContext {
	began := time.Now()
	b, size, ok := x.read()
	if !ok {
		return nil
	}
	defer b.release()
	ctx := graphql.StartOperationTrace(model.WithPrincipal(x.r.Context(), x.caller))
	waiting, cancel := context.WithDeadline(ctx, began.Add(x.h.options.OperationTime))
	defer cancel()
	operation, release, err := x.h.prepare(waiting, rawRequest{b.bytes, size})
	if err != nil {
		x.refuseOperation(err)
		return nil
	}
	defer release()
	operation.Headers = x.r.Header
	if !x.checkKind(operation.Operation.Operation) {
		return nil
	}
	if operation.Operation.Operation == ast.Subscription {
		return operation
	}
	response, err := x.h.execute(ctx, operation, x.tried)
	release() // the client may read slowly
	if err != nil {
		x.refuseOperation(err)
		return nil
	}
	x.writeAnswer(http.StatusOK, response)
	return nil
}

// read returns the request in the query string or the body as JSON, and the size that it had. It returns false if it
// has responded.
func (x *exchange) read() (_ body, size int, ok bool) {
	if x.r.Method == http.MethodGet {
		text, err := queryAsJSON(x.r.URL.RawQuery)
		if err != nil {
			x.refuse(model.Errorf(model.Invalid, "%w", err))
			return body{}, 0, false
		}
		return body{bytes: text}, len(x.r.URL.RawQuery), true
	}
	if !isJSON(x.r.Header.Get("Content-Type")) {
		x.refuseStatus(http.StatusUnsupportedMediaType,
			model.Errorf(model.Invalid, "send the request as application/json in UTF-8"))
		return body{}, 0, false
	}
	if most := x.h.options.Limits.AgentBody; x.r.ContentLength > most {
		x.refuseBody()
		return body{}, 0, false
	}
	b, err := x.h.readBody(x.r.Context(), x.caller, x.r.Body, x.hurry)
	if err != nil {
		x.refuseUnread(err)
		return body{}, 0, false
	}
	var answered bool
	if x.tried, answered = x.shortcut(x.caller, b.bytes); answered {
		b.release()
		return body{}, 0, false
	}
	return b, len(b.bytes), true
}

func isJSON(contentType string) bool {
	if contentType == typeJSON {
		return true
	}
	kind, parameters, err := mime.ParseMediaType(contentType)
	charset := parameters["charset"]
	return err == nil && kind == typeJSON && (charset == "" || strings.EqualFold(charset, "utf-8"))
}

// queryAsJSON converts a query string to the body of a POST. It does not decode the variables.
func queryAsJSON(raw string) ([]byte, error) {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return nil, fmt.Errorf("the query string cannot be read: %w", err)
	}
	request := map[string]any{"query": values.Get("query"), "operationName": values.Get("operationName")}
	for _, name := range []string{"variables", "extensions"} {
		text := values.Get(name)
		if text == "" {
			continue
		}
		var object json.RawMessage
		if json.NewDecoder(strings.NewReader(text)).Decode(&object) != nil || json.Unmarshal(object, &struct{}{}) != nil {
			return nil, fmt.Errorf("%s must be a JSON object", name)
		}
		request[name] = object
	}
	return json.Marshal(request)
}

// checkKind checks that the request can carry this kind of operation. It returns false if it has responded.
func (x *exchange) checkKind(kind ast.Operation) bool {
	switch {
	case kind == ast.Subscription && x.events:
		return true
	case kind == ast.Subscription && x.r.Method == http.MethodGet:
		x.refuseMethod("POST", needsStream)
		return false
	case kind == ast.Subscription:
		x.reject(x.h.failure(x.r.Context(), model.Errorf(model.Invalid, needsStream)))
		return false
	case kind == ast.Mutation && x.r.Method == http.MethodGet:
		x.refuseMethod("POST", "a mutation needs POST; GET is for queries")
		return false
	}
	return true
}

// refuseOperation responds with an error of prepare or execute.
func (x *exchange) refuseOperation(err error) {
	var rejected *rejectedError
	var forbidden *forbiddenError
	switch {
	case errors.As(err, &rejected):
		x.reject(rejected.errs)
	case errors.As(err, &forbidden):
		x.write(http.StatusOK, forbidden.response)
	case errors.Is(err, errBusy):
		x.refuseForNow(http.StatusServiceUnavailable, busy())
	case errors.Is(err, errMalformed):
		x.refuse(model.Errorf(model.Invalid,
			`the body is not one GraphQL request; send a JSON object such as {"query": "{ serverInfo { version } }"}`))
	case errors.Is(err, errNoQuery):
		x.refuse(model.InvalidField("query", "it is missing; set it to the text of the GraphQL document"))
	case errors.Is(err, errPersistedQuery): // clients recognise the exact message, and send the full text from then on
		x.reject(x.h.failure(x.r.Context(),
			&model.Error{Code: model.Invalid, Field: "query", Message: "PersistedQueryNotSupported"}))
	default:
		x.refuseError(err)
	}
}

// reject responds to a valid request whose operation cannot be executed: with 400 for
// application/graphql-response+json, and otherwise 200.
func (x *exchange) reject(errs gqlerror.List) {
	status := http.StatusOK
	if x.mediaType == typeResponse {
		status = http.StatusBadRequest
	}
	x.write(status, encodeErrors(errs))
}

func (x *exchange) refuseError(err error) {
	shown := x.h.present(x.r.Context(), err)
	code, _ := shown.Extensions["code"].(model.Code)
	x.write(code.HTTPStatus(), encodeErrors(gqlerror.List{shown}))
}

// hurry sets a short deadline for the rest of the body.
func (x *exchange) hurry() {
	// Response writers in tests do not support deadlines.
	_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(x.h.options.BodyTime))
}

// refuseUnread responds after the body could not be read, and closes the connection.
func (x *exchange) refuseUnread(err error) {
	x.w.Header().Set("Connection", "close")
	switch {
	case errors.Is(err, errTooLarge):
		x.refuseBody()
	case errors.Is(err, errBusy):
		x.refuseForNow(http.StatusServiceUnavailable, busy())
	case timedOut(err):
		x.refuseStatus(http.StatusRequestTimeout,
			model.Errorf(model.Invalid, "the body was received too slowly; send it without pauses"))
	default:
		x.refuse(model.Errorf(model.Invalid, "the body could not be read: %w", err))
	}
}

func (x *exchange) refuseBody() {
	x.w.Header().Set("Connection", "close")
	most := x.h.options.Limits.AgentBody
	x.refuseStatus(http.StatusRequestEntityTooLarge,
		x.h.refuse("body", "the body has more than %d bytes; split the request", most))
}

func (x *exchange) refuseMethod(allow, format string, args ...any) {
	x.w.Header().Set("Allow", allow)
	x.refuseStatus(http.StatusMethodNotAllowed, model.Errorf(model.Invalid, format, args...))
}

// refuseForNow is refuseStatus for a request that may succeed later.
func (x *exchange) refuseForNow(status int, e *model.Error) {
	x.w.Header().Set("Retry-After", "5")
	x.refuseStatus(status, e)
}

// refuse responds with an error and the HTTP status of its code.
func (x *exchange) refuse(e *model.Error) { x.refuseStatus(e.Code.HTTPStatus(), e) }

// refuseStatus is refuse with a more precise status than that of the code.
func (x *exchange) refuseStatus(status int, e *model.Error) {
	x.write(status, encodeErrors(gqlerror.List{fill(&gqlerror.Error{}, e)}))
}

func (x *exchange) write(status int, b []byte) { x.writeAnswer(status, answer{text: b}) }

// writeAnswer sends a whole response. Clients of event streams parse only those with the status 200, so others are JSON.
func (x *exchange) writeAnswer(status int, body answer) {
	defer body.charge.release()
	mediaType, parts := x.mediaType, [][]byte{body.text}
	if mediaType == typeEvents && status == http.StatusOK {
		parts = append(eventParts(body.text, ""), []byte(completeEvent))
		length := 0
		for _, part := range parts {
			length += len(part)
		}
		x.w.Header().Set("Content-Length", strconv.Itoa(length)) // tells a forwarding server that it has an end
	} else if mediaType == typeEvents {
		mediaType = typeJSON
	}
	setContentHeaders(x.w.Header(), mediaType)
	x.w.WriteHeader(status)
	w := x.h.writerFor(x.w, body)
	for _, part := range parts {
		if _, err := w.Write(part); err != nil {
			return // the client has left or stalled
		}
	}
}

func setContentHeaders(header http.Header, mediaType string) {
	header.Set("Content-Type", mediaType+"; charset=utf-8")
	header.Set("Cache-Control", "no-store")
	header.Set("X-Content-Type-Options", "nosniff")
}
