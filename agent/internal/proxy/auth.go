package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/internal/outage"
	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	authTimeout      = 10 * time.Second // includes the wait for a replica
	maxAuthPageBytes = 1 << 20
)

var errAuthAnswer = errors.New("the answer is not a page of up to 1 MiB")

// authAnswer is the response of a login service.
type authAnswer struct {
	status int
	header http.Header
	page   []byte
}

func (a authAnswer) admits() bool { return a.status < http.StatusMultipleChoices }

// checkAuth asks the app that admits the requests of a route. The client gets each answer but a success.
func (x *exchange) checkAuth(guard *routing.Route) bool {
	auth := guard.Rules.Auth
	if auth == nil {
		return true
	}
	paths := x.listAuthPaths()
	if paths == nil {
		x.writePage(http.StatusBadRequest)
		return false
	}
	answer, err := x.askAboutPaths(auth, paths)
	if err != nil {
		x.failure = fmt.Errorf("forward authentication: %w", err)
		if !x.hasWaited() {
			x.writePage(http.StatusServiceUnavailable)
		}
		return false
	}
	if !answer.admits() {
		for name, values := range answer.header {
			if !routing.IsTransportHeader(name) || name == "Content-Encoding" {
				x.Header()[name] = values
			}
		}
		x.WriteHeader(answer.status)
		_, _ = x.Write(answer.page) // the client may be gone
		return false
	}
	if x.identity == nil {
		x.identity = http.Header{}
	}
	for _, name := range auth.Headers {
		if _, set := x.identity[name]; !set { // the request's own route is asked first
			x.identity[name] = answer.header[name]
		}
	}
	return true
}

// askAboutPaths returns the first refusal of a reading, or else the answer about the request as it was sent.
func (x *exchange) askAboutPaths(auth *routing.Auth, paths []string) (authAnswer, error) {
	own, err := x.callAuth(auth, x.request.URL.EscapedPath())
	if err != nil || !own.admits() {
		return own, err
	}
	for _, path := range paths[1:] {
		if answer, err := x.callAuth(auth, path); err != nil || !answer.admits() {
			return answer, err
		}
	}
	var asked []string
	for _, path := range paths {
		lower, odd := varyCase(path)
		if lower == "" || slices.Contains(asked, odd) {
			continue
		}
		asked = append(asked, odd)
		answer, err := x.callAuth(auth, lower)
		if err != nil {
			return answer, err
		}
		if answer.admits() {
			continue
		}
		// Either a rule protects /admin and misses /ADMIN, or a rule opens just /Items. Only the first admits any case.
		if control, err := x.callAuth(auth, odd); err != nil || control.admits() {
			return answer, err
		}
	}
	return own, nil
}

// callAuth asks about the request with an escaped path. It keeps the cookies of an admission for the response.
func (x *exchange) callAuth(auth *routing.Auth, path string) (authAnswer, error) {
	if auth.Route.Stopped {
		return authAnswer{}, errStopped
	}
	ctx, cancel := context.WithTimeout(x.request.Context(), authTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, auth.URL, nil)
	if err != nil {
		return authAnswer{}, err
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
	uri := cmp.Or(path, "/")
	if x.request.URL.RawQuery != "" || x.request.URL.ForceQuery {
		uri += "?" + x.request.URL.RawQuery
	}
	r.Header.Set("X-Forwarded-Uri", uri)
	r.Header.Set("X-Forwarded-Host", x.authority())
	call := &exchange{
		proxy:   x.proxy,
		table:   x.table,
		request: r,
		began:   time.Now(),
		route:   &auth.Route,
	}
	response, err := call.RoundTrip(r)
	for errors.Is(err, errWaited) && !call.isTableOutdated() { // the question itself passes no guards
		call.visit = outage.Visit{}
		response, err = call.RoundTrip(r.Clone(ctx)) // a transport may still read the previous one
	}
	if err != nil {
		return authAnswer{}, err
	}
	answer, err := readAuthAnswer(response)
	if err == nil && answer.admits() {
		x.cookies = slices.Compact(append(x.cookies, answer.header["Set-Cookie"]...))
	}
	return answer, err
}

func readAuthAnswer(r *http.Response) (authAnswer, error) {
	defer r.Body.Close()
	if r.StatusCode < http.StatusOK {
		return authAnswer{}, errAuthAnswer
	}
	page, err := io.ReadAll(io.LimitReader(r.Body, maxAuthPageBytes+1))
	if len(page) > maxAuthPageBytes {
		err = errAuthAnswer
	}
	return authAnswer{r.StatusCode, r.Header, page}, err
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
