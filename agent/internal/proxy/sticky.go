package proxy

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
)

// digest returns a short text for a cookie, which is the same on every node.
func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}

// stickyCookie returns the cookie of the route's app. Its value is empty if the client has sent none.
func (x *exchange) stickyCookie() *http.Cookie {
	name := "muster_" + digest(x.route.App)
	if sent, err := x.request.Cookie(name); err == nil {
		return sent
	}
	return &http.Cookie{Name: name}
}

// stickyBackend returns the backend that the client has used before, or nil if it has to get another one.
func (x *exchange) stickyBackend(p *pool, tried []*backend) *backend {
	if !x.route.Sticky || len(tried) > 1 { // one broken connection does not end a session
		return nil
	}
	wanted := x.stickyCookie().Value
	for _, b := range *p.backends.Load() {
		if b.cookie == wanted && !b.leftOut.Load() {
			return b
		}
	}
	return nil
}

// bindClient sets the cookie unless it already leads to the backend that has answered.
func (x *exchange) bindClient() {
	if !x.route.Sticky {
		return
	}
	cookie := x.stickyCookie()
	if cookie.Value == x.backend.cookie {
		return
	}
	cookie.Value = x.backend.cookie
	cookie.Path = "/"
	cookie.HttpOnly = true
	if !x.route.AllowHTTP { // it grants nothing, and pages of other sites open sockets too
		cookie.Secure = true
		cookie.SameSite = http.SameSiteNoneMode
	}
	x.cookies = append(x.cookies, cookie.String())
}
