package client

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/Khan/genqlient/graphql"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// fromCall converts any error of an HTTP call to a *model.Error.
func (c *Client) fromCall(err error) error {
	if known, ok := err.(*model.Error); ok { // a wrapped error may come from the TLS handshake
		return known
	}
	if distrusted := c.distrusted(err); distrusted != nil {
		return distrusted
	}
	if known, ok := errors.AsType[*model.Error](err); ok {
		return known
	}
	if list, ok := errors.AsType[gqlerror.List](err); ok {
		return fromGraphQL(list)
	}
	if refused, ok := errors.AsType[*graphql.HTTPError](err); ok {
		return c.fromHTTP(refused)
	}
	if isForeign(err) {
		return &model.Error{
			Code: model.Internal, Err: err,
			Message: fmt.Sprintf("%s answered with something that is not muster's API (%v): check the URL",
				c.address(), err),
		}
	}
	return c.unreachable(err)
}

// distrusted returns the error for a server whose certificate is not trusted, or nil for other errors. Nothing was sent
// to such a server.
func (c *Client) distrusted(err error) error {
	if known, ok := errors.AsType[*model.Error](err); ok && known.Code == model.Unauthenticated {
		return &model.Error{
			Code: known.Code, Err: err, Details: known.Details,
			Message: fmt.Sprintf("cannot trust the server at %s: %s", c.address(), known.Message),
		}
	}
	if unknown, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &model.Error{Code: model.Unauthenticated, Err: err, Message: fmt.Sprintf(
			"cannot trust the server at %s: %v; if it is the right one, name its certificate authority (the file ca/ca.crt of its data directory)", c.address(), unknown.Err)}
	}
	return nil
}

// isForeign reports whether a response could not be parsed.
func isForeign(err error) bool {
	_, syntax := errors.AsType[*json.SyntaxError](err)
	_, kind := errors.AsType[*json.UnmarshalTypeError](err)
	return syntax || kind
}

// unreachable returns UNAVAILABLE. The server may have executed the call.
func (c *Client) unreachable(err error) error {
	if errors.Is(err, context.Canceled) {
		return &model.Error{Code: model.Unavailable, Err: err, Message: "the call was cancelled before it was " +
			"answered; it may have happened"}
	}
	at := strings.TrimSuffix(c.URL(), apiPath)
	if excuse := c.servers.lastExcuse(); excuse != "" {
		return &model.Error{
			Code: model.Unavailable, Err: err,
			Message: fmt.Sprintf("%s gives no answer (%v); %s", at, bare(err), excuse),
		}
	}
	if bare(err) == context.DeadlineExceeded { // a dial that times out also matches errors.Is
		return &model.Error{Code: model.Unavailable, Err: err, Message: "the server at " + at +
			" did not answer in time: it is unreachable, or still working on the call"}
	}
	if broken(err) {
		return &model.Error{Code: model.Unavailable, Err: err, Message: fmt.Sprintf("the connection to %s was "+
			"closed before the server answered (%v); the call may have happened", at, bare(err))}
	}
	return &model.Error{
		Code: model.Unavailable, Err: err,
		Message: fmt.Sprintf("cannot reach the server at %s: %v; is it running?", at, bare(err)),
	}
}

// fromTransfer is like fromCall, for a request that sends a file.
func (c *Client) fromTransfer(err error) error {
	if !broken(err) && !errors.Is(err, net.ErrClosed) {
		return c.fromCall(err)
	}
	return &model.Error{
		Code: model.Unavailable, Err: err,
		Message: fmt.Sprintf("the connection to %s was closed during the transfer: try again; behind a proxy, raise "+
			"its time-outs (nginx: client_body_timeout)", c.address().Host),
	}
}

// bare returns the cause without the address, which the message already contains.
func bare(err error) error {
	if call, ok := errors.AsType[*url.Error](err); ok {
		err = call.Err
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		err = dial.Err
		if call, ok := errors.AsType[*os.SyscallError](err); ok {
			err = call.Err
		}
	}
	return err
}

// fromGraphQL converts the first error with a code, or else the first error.
func fromGraphQL(list gqlerror.List) error {
	if len(list) == 0 {
		return &model.Error{Code: model.Internal, Message: "the server reported an error without a message"}
	}
	i := max(0, slices.IndexFunc(list, func(e *gqlerror.Error) bool { return e != nil && e.Extensions["code"] != nil }))
	e := list[i]
	if e == nil {
		return &model.Error{Code: model.Internal, Message: "the server reported an error without a message"}
	}
	code := model.Code(text(e.Extensions["code"]))
	if !slices.Contains(model.Codes(), code) {
		code = model.Invalid // the server's GraphQL parser refused the document
		if e.Extensions["code"] != nil {
			code = model.Internal // unknown code from a newer server
		}
	}
	details := maps.Clone(e.Extensions)
	delete(details, "code")
	delete(details, "field")
	if len(details) == 0 {
		details = nil
	}
	return &model.Error{Code: code, Message: e.Message, Field: text(e.Extensions["field"]), Details: details}
}

func text(v any) string {
	s, _ := v.(string)
	return s
}

// fromHTTP converts an HTTP error by its GraphQL errors if they have a code, otherwise by its status.
func (c *Client) fromHTTP(refused *graphql.HTTPError) error {
	if hasCode(refused) {
		return fromGraphQL(refused.Response.Errors)
	}
	reason := http.StatusText(refused.StatusCode)
	if len(refused.Response.Errors) > 0 && refused.Response.Errors[0] != nil {
		reason = firstLine(refused.Response.Errors[0].Message, reason)
	}
	return c.fromStatus(refused.StatusCode, reason)
}

// fromStatus maps HTTP statuses of responses without a code, which usually come from a proxy.
func (c *Client) fromStatus(status int, reason string) error {
	code, next := model.Invalid, "check the URL"
	switch status {
	case http.StatusBadRequest:
		if strings.HasPrefix(c.URL(), "http:") { // a muster server would return a code
			next = "check the URL; a server with TLS is at https://"
		}
	case http.StatusUnauthorized:
		code, next = model.Unauthenticated, "present a valid key; a proxy must forward Authorization unchanged"
	case http.StatusForbidden:
		code, next = model.Forbidden, "a proxy or firewall refused the request; check its access rules"
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		next = "check the URL; a proxy that serves muster below a path must remove that path from requests"
	case http.StatusRequestEntityTooLarge:
		code, next = model.Limit, "a proxy limits the size of requests; raise its limit (nginx: client_max_body_size)"
	case http.StatusTooManyRequests:
		code, next = model.Limit, "send fewer requests, or try again later"
	case http.StatusMisdirectedRequest:
		next = "use a host name that the server is configured for"
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		code, next = model.Unavailable, "a proxy cannot reach the server; check that it is running, and try again"
	case http.StatusRequestTimeout, http.StatusGatewayTimeout:
		code, next = model.Unavailable, "a proxy stopped waiting; try again, or raise its time-outs"
	case http.StatusInternalServerError:
		code, next = model.Internal, "see the log of the server, or of a proxy in front of it"
	}
	err := &model.Error{Code: code, Message: fmt.Sprintf("%s answered %d (%s): %s", c.address(), status, reason, next)}
	if status == http.StatusNotFound {
		err.Err = errUnknownPath
	}
	return err
}

// errUnknownPath is the cause of the error for a 404 without a code.
var errUnknownPath = errors.New("the server does not know the path")

// firstLine returns the first line of a text, shortened, or other if it is empty.
func firstLine(s, other string) string {
	const most = 200
	for i, r := range s {
		if r == '\n' || r == '<' || i > most {
			s = s[:i]
			break
		}
	}
	if s == "" {
		return other
	}
	return s
}
