package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/Khan/genqlient/graphql"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/model"
)

// ErrNoWebSocket is the cause of the UNAVAILABLE error that watches, logs and Exec return when a proxy forwards their
// request without the WebSocket upgrade. They do not retry. Queries and mutations still work.
var ErrNoWebSocket = errors.New("a proxy in front of the server does not forward the WebSocket upgrade")

// maxRefusal is the number of bytes that are read of a refusal.
const maxRefusal = 64 << 10

// readRefusal returns the status of a response and the GraphQL errors in its body, if it has any.
func readRefusal(response *http.Response) *graphql.HTTPError {
	refused := &graphql.HTTPError{StatusCode: response.StatusCode}
	_ = json.NewDecoder(io.LimitReader(response.Body, maxRefusal)).Decode(&refused.Response)
	return refused
}

// hasCode reports whether a refusal has an error code. Those of the server do, and those of proxies do not.
func hasCode(refused *graphql.HTTPError) bool {
	return slices.ContainsFunc(refused.Response.Errors, func(e *gqlerror.Error) bool {
		return e != nil && e.Extensions["code"] != nil
	})
}

// diverted returns the error for a redirect or a web page, and nil for other responses.
func (c *Client) diverted(response *http.Response) error {
	if to, err := response.Location(); err == nil && response.StatusCode/100 == 3 {
		shown := url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path} // the other parts can hold secrets
		return model.Errorf(model.Invalid,
			"%s redirects to %s (%d), and the access key is not sent on: if the server is there, use that address",
			c.address(), model.Printable(shown.String(), 300), response.StatusCode)
	}
	if response.StatusCode == http.StatusOK && strings.HasPrefix(response.Header.Get("Content-Type"), "text/html") {
		return model.Errorf(model.Internal, "%s answered with a web page instead of muster's API: "+
			"check the URL, and that a proxy forwards its path without a sign-in of its own", c.address())
	}
	return nil
}

// swallowed returns an error if the server has received a WebSocket handshake as a plain request, and nil otherwise.
// The handshake is valid, so the server has no other reason to refuse it with 400 (the header Connection is missing)
// or 426 (the header Upgrade is missing).
func (c *Client) swallowed(response *http.Response, refused *graphql.HTTPError) error {
	fromServer := hasCode(refused) || response.Header.Get("Sec-WebSocket-Version") != ""
	lacksHeader := response.StatusCode == http.StatusBadRequest || response.StatusCode == http.StatusUpgradeRequired
	if !lacksHeader || !fromServer {
		return nil
	}
	return &model.Error{Code: model.Unavailable, Err: ErrNoWebSocket, Message: fmt.Sprintf(
		"%s: %v, which watches, logs and exec need; configure it to forward the headers Upgrade and Connection "+
			"with HTTP/1.1", c.address(), ErrNoWebSocket)}
}
