package httpguard

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// Hosts is the set of accepted Host headers.
type Hosts map[string]bool

// NewHosts accepts loopback names, the configured names, and the listening address if it is a specific one.
func NewHosts(listen string, configured []string) Hosts {
	h := Hosts{"localhost": true, "127.0.0.1": true, "::1": true}
	for _, name := range configured {
		h[HostOf(name)] = true
	}
	host, _, err := net.SplitHostPort(listen)
	if ip := net.ParseIP(host); err == nil && host != "" && (ip == nil || !ip.IsUnspecified()) {
		h[HostOf(host)] = true
	}
	return h
}

// Restrict responds with 421 to requests for hosts that are not accepted, including WebSocket upgrades. With
// ownAddress it also accepts the IP address at which the request arrived, because the machine can get new addresses
// after the start.
func (h Hosts) Restrict(next http.Handler, ownAddress bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h[HostOf(r.Host)] || ownAddress && cameTo(r, HostOf(r.Host)) {
			next.ServeHTTP(w, r)
			return
		}
		respond.ErrorStatus(w, http.StatusMisdirectedRequest, model.Errorf(model.Forbidden,
			"host %q is not served here; ask for one of %s, or start the server with --allowed-hosts",
			Printable(r.Host), h))
	})
}

// cameTo reports whether host is the IP address at which the request arrived. DNS rebinding cannot forge that.
func cameTo(r *http.Request, host string) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	ip := net.ParseIP(host)
	return ok && ip != nil && at.IP.Equal(ip)
}

// String lists the hosts as they appear in URLs.
func (h Hosts) String() string {
	var names []string
	for name := range h {
		if strings.Contains(name, ":") {
			name = "[" + name + "]"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// HostOf returns the host of a Host header in lower case, without port, brackets and trailing dot.
func HostOf(header string) string {
	host := header
	if h, _, err := net.SplitHostPort(header); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	return strings.TrimSuffix(strings.ToLower(host), ".")
}

// Printable shortens untrusted text for use in a message.
func Printable(s string) string {
	const most = 100
	if len(s) > most {
		s = s[:most] + "…"
	}
	return strings.ToValidUTF8(s, "�")
}
