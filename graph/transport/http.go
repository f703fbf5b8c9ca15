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
	params, size, release, ok := x.read()
	if !ok {
		return nil
	}
	defer release()
	ctx, cancel := context.WithTimeout(model.WithPrincipal(x.r.Context(), x.caller), x.h.options.OperationTime)
	defer cancel()
	return x.execute(graphql.StartOperationTrace(x.tried.in(ctx)), params, size)
}

// read reads the parameters from the query string or the body. It returns false if it has responded.
func (x *exchange) read() (params graphql.RawParams, size int, release func(), ok bool) {
	if x.r.Method == http.MethodGet {
		params, err := queryParams(x.r.URL.RawQuery)
		if err != nil {
			x.refuse(model.Errorf(model.Invalid, "%w", err))
			return params, 0, nil, false
		}
		return x.complete(params, len(x.r.URL.RawQuery), func() {})
	}
	if !isJSON(x.r.Header.Get("Content-Type")) {
		x.refuseStatus(http.StatusUnsupportedMediaType,
			model.Errorf(model.Invalid, "send the request as application/json in UTF-8"))
		return params, 0, nil, false
	}
	if most := x.h.options.Limits.AgentBody; x.r.ContentLength > most {
		x.refuseBody()
		return params, 0, nil, false
	}
	b, err := x.h.readBody(x.r.Context(), x.r.Body, x.hurry)
	if err != nil {
		x.refuseUnread(err)
		return params, 0, nil, false
	}
	var answered bool
	if x.tried, answered = x.shortcut(x.caller, b.bytes); answered {
		b.release()
		return params, 0, nil, false
	}
	if params, err = parseParams(b.bytes); err != nil {
		b.release()
		x.refuse(model.Errorf(model.Invalid, "the body is not one GraphQL request; send a JSON object such as {\"query\": \"{ serverInfo { version } }\"}"))
		return params, 0, nil, false
	}
	return x.complete(params, len(b.bytes), b.release)
}

func isJSON(contentType string) bool {
	if contentType == typeJSON {
		return true
	}
	kind, parameters, err := mime.ParseMediaType(contentType)
	charset := parameters["charset"]
	return err == nil && kind == typeJSON && (charset == "" || strings.EqualFold(charset, "utf-8"))
}

func (x *exchange) complete(params graphql.RawParams, size int, release func()) (graphql.RawParams, int, func(), bool) {
	if params.Query == "" {
		release()
		x.refuseNoQuery(params)
		return params, 0, nil, false
	}
	params.Headers = x.r.Header
	return params, size, release, true
}

// refuseNoQuery responds to a request without a document. A client that has sent only the hash of a persisted query
// recognises the exact message, and sends the full text from then on.
func (x *exchange) refuseNoQuery(params graphql.RawParams) {
	if params.Extensions["persistedQuery"] != nil {
		x.reject(x.h.failure(x.r.Context(),
			&model.Error{Code: model.Invalid, Field: "query", Message: "PersistedQueryNotSupported"}))
		return
	}
	x.refuse(model.InvalidField("query", "it is missing; set it to the text of the GraphQL document"))
}

func queryParams(raw string) (graphql.RawParams, error) {
	var p graphql.RawParams
	values, err := url.ParseQuery(raw)
	if err != nil {
		return p, fmt.Errorf("the query string cannot be read: %w", err)
	}
	p.Query, p.OperationName = values.Get("query"), values.Get("operationName")
	for name, object := range map[string]*map[string]any{"variables": &p.Variables, "extensions": &p.Extensions} {
		text := values.Get(name)
		if text == "" {
			continue
		}
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if err := d.Decode(object); err != nil {
			return p, fmt.Errorf("%s must be a JSON object", name)
		}
	}
	return p, nil
}

// execute executes the operation and writes the response. It returns a subscription instead of executing it.
func (x *exchange) execute(ctx context.Context, params graphql.RawParams, size int) *graphql.OperationContext {
	operation, found := x.h.exec.CreateOperationContext(ctx, &params)
	if found != nil {
		x.reject(x.h.rejected(ctx, operation, found))
		return nil
	}
	if err := x.h.tooLarge(size, operation); err != nil {
		x.refuseError(err)
		return nil
	}
	switch kind := operation.Operation.Operation; {
	case kind == ast.Subscription && x.events:
		return operation
	case kind == ast.Subscription && x.r.Method == http.MethodGet:
		x.refuseMethod("POST", needsStream)
		return nil
	case kind == ast.Subscription:
		x.reject(x.h.failure(ctx, model.Errorf(model.Invalid, needsStream)))
		return nil
	case kind == ast.Mutation && x.r.Method == http.MethodGet:
		x.refuseMethod("POST", "a mutation needs POST; GET is for queries")
		return nil
	}
	x.h.learn(x.tried.key, operation)
	x.h.count.operations.Add(1)
	respond, ctx := x.h.exec.DispatchOperation(ctx, operation)
	response := respond(ctx)
	if response == nil {
		x.refuseError(ctx.Err())
		return nil
	}
	x.write(http.StatusOK, encode(response))
	return nil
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
		x.w.Header().Set("Retry-After", "5")
		x.refuse(model.Errorf(model.Unavailable,
			"too many large requests at once; this one was not processed: retry in a moment"))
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

// write sends a whole response. Clients of event streams parse only those with the status 200, so others are JSON.
func (x *exchange) write(status int, b []byte) {
	mediaType := x.mediaType
	if mediaType == typeEvents && status == http.StatusOK {
		b = append(appendEvent(nil, b, ""), completeEvent...)
		x.w.Header().Set("Content-Length", strconv.Itoa(len(b))) // tells a forwarding server that it has an end
	} else if mediaType == typeEvents {
		mediaType = typeJSON
	}
	setContentHeaders(x.w.Header(), mediaType)
	x.w.WriteHeader(status)
	_, _ = x.w.Write(b) // the client may have disconnected
}

func setContentHeaders(header http.Header, mediaType string) {
	header.Set("Content-Type", mediaType+"; charset=utf-8")
	header.Set("Cache-Control", "no-store")
	header.Set("X-Content-Type-Options", "nosniff")
}
