package naming

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// CanonicalAddress returns an IP address or a host name in the form in which it is stored and compared.
func CanonicalAddress(address string) string {
	if ip, err := netip.ParseAddr(address); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(address)
}

// Endpoint returns ADDRESS:PORT, or only the address if there is no port.
func Endpoint(address string, port int) string {
	if port <= 0 {
		return address
	}
	return net.JoinHostPort(address, strconv.Itoa(port))
}

// SelectsEndpoint reports whether the part after the @ in NAME@ADDRESS[:PORT] matches an external service. An empty one
// matches all.
func SelectsEndpoint(given, address string, port int) bool {
	if host, number, err := net.SplitHostPort(given); err == nil {
		return CanonicalAddress(host) == address && number == strconv.Itoa(port)
	}
	return given == "" || CanonicalAddress(strings.Trim(given, "[]")) == address
}
