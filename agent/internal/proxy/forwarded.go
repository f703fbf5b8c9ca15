package proxy

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

func contains(networks []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(addr) })
}

// parseAddress parses an IP address with or without a port. The result is invalid for other text.
func parseAddress(text string) netip.Addr {
	at, err := netip.ParseAddrPort(text)
	addr := at.Addr()
	if err != nil {
		addr, _ = netip.ParseAddr(text)
	}
	return addr.Unmap().WithZone("")
}

// identifyClient returns the nearest address on the way of a request that is not a trusted proxy, and whether that
// client has used HTTPS.
func identifyClient(r *http.Request, trusted []netip.Prefix) (client netip.Addr, secure bool) {
	client = parseAddress(r.RemoteAddr)
	secure = r.TLS != nil
	if !contains(trusted, client) {
		return client, secure
	}
	if scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ","); scheme != "" {
		secure = strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "wss")
	}
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")) {
		addr := parseAddress(strings.TrimSpace(hop))
		if !addr.IsValid() || !contains(trusted, client) {
			break
		}
		client = addr
	}
	return client, secure
}

// dashed returns the name of a header as many apps read it, with - for _.
func dashed(name string) string {
	if strings.Contains(name, "_") {
		return http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
	}
	return name
}

// isForwardingHeader reports whether apps expect a header to come from a proxy.
func isForwardingHeader(name string) bool {
	name = dashed(name)
	switch name {
	case "Forwarded", "X-Real-Ip", "X-Client-Ip", "Client-Ip", "True-Client-Ip", "Cf-Connecting-Ip", "X-Original-Url",
		"X-Rewrite-Url", "Proxy":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded")
}

// setForwardingHeaders tells the app about the client, and removes what an untrusted peer claims.
func (x *exchange) setForwardingHeaders(h http.Header, trusted []netip.Prefix) {
	isTrusted := len(trusted) > 0 && contains(trusted, parseAddress(x.request.RemoteAddr))
	for name := range h {
		if isForwardingHeader(name) && (!isTrusted || strings.Contains(name, "_")) {
			delete(h, name)
		}
	}
	scheme, defaultPort := "http", "80"
	if x.secure {
		scheme, defaultPort = "https", "443"
	}
	client := x.client.String()
	names := [...]string{"X-Forwarded-For", "X-Real-Ip", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Forwarded-Port"}
	values := []string{client, client, x.request.Host, scheme, cmp.Or(portOf(x.request.Host), defaultPort)}
	for i, name := range names {
		h[name] = values[i : i+1 : i+1]
	}
}
