package acmeclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"
)

// SystemResolver is the value of Options.Resolver for the resolver of the machine.
const SystemResolver = "system"

const requestTime = 30 * time.Second

// forTests is set by the linker in the program that tests run.
var forTests string

var errNoResolver = errors.New("the server has no --acme-resolver")

// Options configures a Client. The zero value contacts nothing.
type Options struct {
	Directory string
	Email     string
	Roots     *x509.CertPool // for the directory; nil: those of the system
	Resolver  string         // SystemResolver or ADDRESS:PORT; empty: no name is resolved
	// HTTPPort and HTTPSPort are the ports at which the authority validates; 0: 80 and 443.
	HTTPPort, HTTPSPort int
	UserAgent           string
}

// Client implements hostcert.ACME. Its methods are safe for concurrent use.
type Client struct {
	o           Options
	resolver    *net.Resolver // nil: none
	registering chan struct{}
}

// New returns a client. It connects to nothing.
func New(o Options) *Client {
	o.HTTPPort = cmp.Or(o.HTTPPort, 80)
	o.HTTPSPort = cmp.Or(o.HTTPSPort, 443)
	c := &Client{o: o, registering: make(chan struct{}, 1)}
	if at, err := netip.ParseAddrPort(o.Resolver); err == nil {
		c.resolver = &net.Resolver{PreferGo: true}
		c.resolver.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, at.String())
		}
	} else if o.Resolver == SystemResolver && !testing.Testing() && forTests == "" {
		c.resolver = net.DefaultResolver
	}
	return c
}

// Directory returns the URL of the authority, or "".
func (c *Client) Directory() string { return c.o.Directory }

// Refusal returns why no certificate can be ordered for a name, or "".
func (c *Client) Refusal(name string) string {
	if c.resolver == nil {
		return errNoResolver.Error()
	}
	if u, err := url.Parse(c.o.Directory); err != nil || !strings.HasSuffix(u.Hostname(), ".letsencrypt.org") {
		return ""
	}
	const reserved = "example test invalid local lan home corp arpa example.com example.net example.org"
	for domain := range strings.FieldsSeq(reserved) {
		if strings.HasSuffix("."+name, "."+domain) {
			return "Let's Encrypt issues no certificates for names in ." + domain
		}
	}
	return ""
}

// newTransport returns the transport for one exchange with the authority.
func (c *Client) newTransport() *http.Transport {
	t := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.o.Roots, MinVersion: tls.VersionTLS12}}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if c.resolver == nil {
			return nil, errNoResolver
		}
		return (&net.Dialer{Resolver: c.resolver}).DialContext(ctx, network, address)
	}
	if c.resolver == net.DefaultResolver { // a proxy resolves names itself
		t.Proxy = http.ProxyFromEnvironment
	}
	return t
}
