package routeauth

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

// Keys knows the access keys of the cluster.
type Keys interface {
	Authenticate(text, addr string) (model.Principal, error)
	RedeemSignIn(ctx context.Context, code, addr string) (key string, err error)
	SignOut(ctx context.Context) error
}

// Options configure an Authenticator. All functions are required.
type Options struct {
	Keys          Keys
	Keyless       bool                                 // every caller has full control, without a key
	AuditRefused  func(model.Principal, error)         // records a refusal in the audit log
	Authenticated func(*http.Request, model.Principal) // is called for each request with a valid key
}

// Authenticator resolves the caller of a request.
type Authenticator struct {
	options  Options
	throttle *auth.Throttle
}

// New returns an Authenticator.
func New(o Options) *Authenticator {
	return &Authenticator{options: o, throttle: auth.NewThrottle(auth.ThrottleOptions{})}
}

// Authenticate returns the caller of an HTTP request or a WebSocket. The payload of connection_init takes precedence
// over the Authorization header, which browsers cannot set on a WebSocket.
func (a *Authenticator) Authenticate(_ context.Context, r *http.Request, init map[string]any) (model.Principal, error) {
	addr := RemoteAddr(r)
	if a.options.Keyless {
		p := model.Local()
		p.Addr = addr.String()
		return p, nil
	}
	text, err := presented(r, init)
	if err == nil {
		var p model.Principal
		if p, err = a.options.Keys.Authenticate(text, addr.String()); err == nil {
			a.options.Authenticated(r, p)
			return p, nil
		}
	}
	return model.Principal{}, a.failed(addr, "authenticate", err)
}

// failed counts a failed attempt and returns the error for the caller: err, or LIMIT after too many failures from the
// same address. Attempts beyond the limit are not recorded in the audit log.
func (a *Authenticator) failed(addr netip.Addr, action string, err error) error {
	wait := a.throttle.Fail(addr)
	if wait > 0 {
		e := model.Errorf(model.Limit, "too many failed attempts from your address: wait %s",
			(wait + time.Second - 1).Truncate(time.Second))
		e.Details = map[string]any{"limit": "failedAttempts"}
		return e
	}
	a.options.AuditRefused(model.Principal{Addr: addr.String(), Action: action}, err)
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

// RemoteAddr returns the IP address of a request's sender, or the zero address if it is unknown.
func RemoteAddr(r *http.Request) netip.Addr {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(host)
	return addr.Unmap()
}
