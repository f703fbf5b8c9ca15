package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
)

const (
	authTimeout      = 10 * time.Second // includes the wait for a replica
	maxAuthPageBytes = 1 << 20
)

var errAuthAnswer = errors.New("the answer is no page of up to 1 MiB")

// checkAuth asks the app that admits the requests of a route. The client gets each answer but a success.
func (x *exchange) checkAuth(guard *routing.Route) bool {
	auth := guard.Rules.Auth
	if auth == nil {
		return true
	}
	status, header, page, err := x.callAuth(auth)
	if err != nil {
		x.failure = fmt.Errorf("forward authentication: %w", err)
		x.writePage(http.StatusServiceUnavailable)
		return false
	}
	if status >= http.StatusMultipleChoices {
		for name, values := range header {
			if !routing.IsTransportHeader(name) || name == "Content-Encoding" {
				x.Header()[name] = values
			}
		}
		x.WriteHeader(status)
		_, _ = x.Write(page) // the client may be gone
		return false
	}
	x.cookies = append(x.cookies, header["Set-Cookie"]...)
	if x.identity == nil {
		x.identity = http.Header{}
	}
	for _, name := range auth.Headers {
		if _, set := x.identity[name]; !set { // the request's own route is asked first
			x.identity[name] = header[name]
		}
	}
	return true
}

func (x *exchange) callAuth(auth *routing.Auth) (status int, header http.Header, page []byte, err error) {
	if auth.Route.Stopped {
		return 0, nil, nil, errStopped
	}
	ctx, cancel := context.WithTimeout(x.request.Context(), authTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, auth.URL, nil)
	if err != nil {
		return 0, nil, nil, err
	}
	for name, values := range x.request.Header {
		// The app must judge this request, not the client's description of it.
		isClaim := isIdentityHeader(name, auth.Headers) || strings.HasPrefix(dashed(name), "X-Original-")
		if !isClaim && !routing.IsTransportHeader(name) {
			r.Header[name] = values
		}
	}
	x.setForwardingHeaders(r.Header, nil)
	r.Header.Set("X-Forwarded-Method", x.request.Method)
	r.Header.Set("X-Forwarded-Uri", x.request.URL.RequestURI())
	r.Header.Set("X-Forwarded-Host", x.authority())
	call := &exchange{
		proxy:   x.proxy,
		table:   x.table,
		request: r,
		began:   time.Now(),
		route:   &auth.Route,
	}
	answer, err := call.RoundTrip(r)
	if err != nil {
		return 0, nil, nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode < http.StatusOK {
		return 0, nil, nil, errAuthAnswer
	}
	page, err = io.ReadAll(io.LimitReader(answer.Body, maxAuthPageBytes+1))
	if len(page) > maxAuthPageBytes {
		err = errAuthAnswer
	}
	return answer.StatusCode, answer.Header, page, err
}

// isIdentityHeader reports whether apps take a header as the word of the authentication: a usual one, or a copied one.
// Credentials are checked by their receiver, and don't count.
func isIdentityHeader(name string, copied []string) bool {
	name = dashed(name)
	if name == "Authorization" || name == "Cookie" {
		return false
	}
	usual := []string{
		"Remote-", "X-Remote-", "X-Auth-Request-", "X-Authentik-", "X-Webauth-", "X-Forwarded-User",
		"X-Forwarded-Email", "X-Forwarded-Groups", "X-Forwarded-Preferred-Username", "X-Forwarded-Access-Token",
	}
	return slices.ContainsFunc(usual, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) ||
		slices.ContainsFunc(copied, func(other string) bool { return dashed(other) == name })
}

// setIdentity replaces what the client says about itself. An app cannot tell by which route a request came, so this
// also holds for the public routes of an app with forward authentication.
func (x *exchange) setIdentity(h http.Header) {
	if copied, ok := x.table.identityHeaders[x.route.App]; ok {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return isIdentityHeader(name, copied) })
	}
	if x.user != "" {
		h.Set("X-Forwarded-User", x.user)
		h.Del("Authorization")
	}
	maps.Copy(h, x.identity)
}
