package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// apiPath is the route of the API on a server.
const apiPath = "/graphql"

// locate returns the URL of the API. A path that does not end with /graphql is ambiguous: a proxy serves either the API
// alone at it, or all routes below it. locate probes both and caches the result.
func (c *Client) locate(ctx context.Context) (*url.URL, error) {
	given := c.address()
	if strings.HasSuffix(given.Path, apiPath) || c.located.Load() == given {
		return given, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	found := given
	if status, err := c.probe(ctx, given); err != nil {
		found = given.JoinPath(apiPath)
		if _, below := c.probe(ctx, found); below != nil {
			switch status {
			case http.StatusUnauthorized, http.StatusForbidden, http.StatusMethodNotAllowed:
				return given, nil // a gateway may admit the real request, which has a key and another method
			}
			if model.CodeOf(err) == model.Unavailable && model.CodeOf(below) == model.Invalid {
				return nil, err
			}
			return nil, below
		}
	}
	c.located.Store(found)
	c.endpoint.CompareAndSwap(given, found) // MoveTo takes precedence
	return found, nil
}

// probe succeeds if the API is at a URL. It sends no access key, because another application may be there. It asks
// for a media type that every version of the server refuses before authentication, so no failed attempt is recorded.
func (c *Client) probe(ctx context.Context, at *url.URL) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return 0, c.fromCall(err)
	}
	request.Header = http.Header{"Accept": {"text/plain"}, "User-Agent": {c.options.UserAgent}}
	response, err := c.exchange(request)
	if err != nil {
		return 0, c.fromCall(err)
	}
	defer response.Body.Close()
	refused := readRefusal(response)
	if response.StatusCode == http.StatusNotAcceptable && hasCode(refused) {
		return response.StatusCode, nil
	}
	return response.StatusCode, c.fromHTTP(refused)
}

// httpClient returns a client that does not follow redirects, so that the key is not sent to another server.
func (c *Client) httpClient() *http.Client {
	return &http.Client{
		Transport:     c.options.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// beside returns the URL of another route of the server, without the path of a proxy, which route adds.
func (c *Client) beside(path ...string) *url.URL {
	at := *c.address()
	at.Path, at.RawPath = "/", ""
	return at.JoinPath(path...)
}

// route sends a request for a URL from beside, below the same path as the API.
func (c *Client) route(request *http.Request) (*http.Response, error) {
	api, err := c.locate(request.Context())
	if err != nil {
		return nil, err
	}
	if prefix, ok := strings.CutSuffix(api.Path, apiPath); ok {
		at := request.URL
		at.Path, at.RawPath = prefix+at.Path, strings.TrimSuffix(api.EscapedPath(), apiPath)+at.EscapedPath()
	}
	return c.exchange(request)
}

// exchange sends a request. Redirects and web pages are errors.
func (c *Client) exchange(request *http.Request) (*http.Response, error) {
	response, err := c.sendToAny(request)
	if err != nil {
		return nil, err
	}
	c.learnReplaced(response.Header)
	if err := c.diverted(response); err != nil {
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

// send is route with the access key. It returns a *graphql.HTTPError for a status of failure.
func (c *Client) send(request *http.Request) (*http.Response, error) {
	maps.Copy(request.Header, c.header())
	response, err := c.route(request)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	defer response.Body.Close()
	return nil, readRefusal(response)
}
