package quorum

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net/http"
	"slices"
)

// ServerName is the name that members request by SNI. It does not exist in DNS.
const ServerName = "peer.muster.internal"

// retiredName is the subject of the certificate by which a key declares its own end.
const retiredName = "retired"

var (
	errStranger   = errors.New("it is not a server of this cluster")
	errKeyRetired = errors.New("it no longer accepts the key of this server")
)

// selfSigned returns a certificate for the key with a seed.
func selfSigned(seed []byte, name string) ([]byte, error) {
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
	return x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
}

// credentials are Keys in the form that connections need. They are immutable.
type credentials struct {
	Keys
	certificate tls.Certificate
	accepted    []ed25519.PublicKey // the presented one first
	transport   *http.Transport     // none of its connections has presented an earlier key
}

func newCredentials(k Keys) (*credentials, error) {
	leaf, err := selfSigned(k.Key, "")
	if err != nil {
		return nil, err
	}
	c := &credentials{Keys: k, certificate: tls.Certificate{
		Certificate: append([][]byte{leaf}, k.Retired...), PrivateKey: ed25519.NewKeyFromSeed(k.Key),
	}}
	for _, seed := range k.Accepted() {
		c.accepted = append(c.accepted, ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey))
	}
	return c, nil
}

// verify returns nil if the other end of a connection is a member.
func (c *credentials) verify(chain []*x509.Certificate) error {
	if slices.ContainsFunc(chain, c.isRetiredBy) {
		return errKeyRetired
	}
	for _, key := range c.accepted {
		if len(chain) > 0 && key.Equal(chain[0].PublicKey) {
			return nil
		}
	}
	return errStranger
}

func (c *credentials) isRetiredBy(notice *x509.Certificate) bool {
	return notice.Subject.CommonName == retiredName && c.accepted[0].Equal(notice.PublicKey) &&
		ed25519.Verify(c.accepted[0], notice.RawTBSCertificate, notice.Signature)
}

// Verify returns nil if the other end of a connection has presented a key that is still accepted.
func (g *Group) Verify(state tls.ConnectionState) error {
	return g.keys.Load().verify(state.PeerCertificates)
}

// openTLS creates the configuration for both ends of a connection between members. Each end proves that it has a shared
// key. Neither clocks nor the certificate authority matter.
func (g *Group) openTLS(k Keys) error {
	own := func() (*tls.Certificate, error) { return &g.keys.Load().certificate, nil }
	g.config = &tls.Config{
		MinVersion:             tls.VersionTLS13,
		ServerName:             ServerName,
		NextProtos:             []string{"http/1.1"},
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return own() },
		GetClientCertificate:   func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own() },
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // VerifyConnection replaces the standard check
		VerifyConnection:       g.Verify,
	}
	return g.activateKeys(k)
}

// activateKeys makes new connections and requests use other keys.
func (g *Group) activateKeys(k Keys) error {
	now, err := newCredentials(k)
	if err != nil {
		return err
	}
	before := g.keys.Load()
	if before != nil && slices.Equal(before.Key, k.Key) {
		now.transport = before.transport
	} else {
		now.transport = newTransport(g.config, g.Dial)
	}
	g.keys.Store(now)
	if before != nil && before.transport != now.transport {
		before.transport.CloseIdleConnections()
	}
	return nil
}

// currentTransport sends each request with the key of that moment.
type currentTransport struct{ g *Group }

func (t currentTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.g.keys.Load().transport.RoundTrip(r)
}
