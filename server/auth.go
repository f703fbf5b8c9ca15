package server

import (
	"cmp"
	"context"
	"encoding/base64"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// public is the access level of routes that need no access key.
const public model.Access = ""

// authenticator resolves the caller of a request.
type authenticator struct {
	s        *leaderTerm
	throttle *auth.Throttle
}

func newAuthenticator(s *leaderTerm) *authenticator {
	return &authenticator{s: s, throttle: auth.NewThrottle(auth.ThrottleOptions{})}
}

// authenticate returns the caller of an HTTP request or a WebSocket. The payload of connection_init takes precedence
// over the Authorization header, which browsers cannot set on a WebSocket.
func (a *authenticator) authenticate(_ context.Context, r *http.Request, init map[string]any) (model.Principal, error) {
	addr := remote(r)
	if a.s.options.Keyless {
		p := model.Local()
		p.Addr = addr.String()
		return p, nil
	}
	text, err := presented(r, init)
	if err == nil {
		var p model.Principal
		if p, err = a.s.registry.Access.Authenticate(text, addr.String()); err == nil {
			a.s.noteAgentConnection(r, p)
			return p, nil
		}
	}
	return model.Principal{}, a.failed(addr, "authenticate", err)
}

// failed counts a failed attempt and returns the error for the caller: err, or LIMIT after too many failures from the
// same address. Attempts beyond the limit are not recorded in the audit log.
func (a *authenticator) failed(addr netip.Addr, action string, err error) error {
	wait := a.throttle.Fail(addr)
	if wait > 0 {
		e := model.Errorf(model.Limit, "too many failed attempts from your address: wait %s",
			(wait + time.Second - 1).Truncate(time.Second))
		e.Details = map[string]any{"limit": "failedAttempts"}
		return e
	}
	a.s.registry.AuditRefused(model.Principal{Addr: addr.String(), Action: action}, err)
	return err
}

// presented returns the access key that a request carries.
func presented(r *http.Request, init map[string]any) (string, error) {
	header := cmp.Or(r.Header.Get("Authorization"), keyInProtocols(r))
	for name, value := range init {
		if text, ok := value.(string); ok && strings.EqualFold(name, "authorization") {
			header = text
		}
	}
	scheme, text, _ := strings.Cut(header, " ")
	switch {
	case header == "":
		return "", model.Errorf(model.Unauthenticated,
			"the request has no access key: send one in the header Authorization: Bearer KEY")
	case !strings.EqualFold(scheme, "Bearer") || text == "":
		return "", model.Errorf(model.Unauthenticated, "the Authorization header must have the form Bearer KEY")
	}
	return text, nil
}

// keyInProtocols returns a key that is offered as a subprotocol of a WebSocket, as a value of Authorization, or "".
func keyInProtocols(r *http.Request) string {
	for _, protocol := range websocket.Subprotocols(r) {
		if encoded, ok := strings.CutPrefix(protocol, model.KeyProtocolPrefix); ok {
			key, _ := base64.RawURLEncoding.DecodeString(encoded) // a part of a key is refused like a wrong one
			return "Bearer " + string(key)
		}
	}
	return ""
}

// remote returns the IP address of a request's sender, or the zero address if it is unknown.
func remote(r *http.Request) netip.Addr {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(host)
	return addr.Unmap()
}

// guard restricts a route to callers with its access level. The audit log records their changes under the route's
// action.
func (a *authenticator) guard(route route) http.Handler {
	if route.access == public {
		return route.handler
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, err := a.authenticate(r.Context(), r, nil)
		if err == nil {
			p.Action, p.Target = route.action(), cmp.Or(r.PathValue("name"), r.PathValue("instance"))
			if err = route.check(p); err != nil {
				a.s.registry.AuditRefused(p, err)
			}
		}
		if err != nil {
			refuseCaller(w, err)
			return
		}
		route.handler.ServeHTTP(w, r.WithContext(model.WithPrincipal(r.Context(), p)))
	})
}

// wholeCluster refuses an access key with a scope for operations that affect the whole cluster.
func wholeCluster(p model.Principal) error {
	if p.Scope.Unlimited() {
		return nil
	}
	return model.Errorf(model.Forbidden, "the key %s (%s) is limited to a part of the cluster, but this operation affects all of it: use a key without a scope", p.Key, p.Name)
}

// refuseCaller responds with an error. Internal errors are replaced with a general message.
func refuseCaller(w http.ResponseWriter, err error) {
	known := publicError(err)
	switch known.Code {
	case model.Unauthenticated:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case model.Limit:
		w.Header().Set("Retry-After", "6")
	}
	w.Header().Set("Connection", "close") // do not read the rest of the body
	writeError(w, known)
}
