package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	requestType     = "CERTIFICATE REQUEST"
	certificateType = "CERTIFICATE"
	keyType         = "PRIVATE KEY"
)

// Wish describes a certificate to issue.
type Wish struct {
	Public   crypto.PublicKey // ECDSA on P-256
	Identity Identity
	Names    []string // additional host names and IP addresses; may be empty
}

// Issue returns a certificate that is valid for 30 days, or until the authority expires. Its validity begins ten
// minutes in the past.
func (ca *CA) Issue(w Wish, now time.Time) (*x509.Certificate, error) {
	if !isP256(w.Public) {
		return nil, model.InvalidField("csr", "the key is not ECDSA on P-256")
	}
	if w.Identity.ClusterUID != ca.cluster || !w.Identity.IsServer() && !w.Identity.IsNode() {
		return nil, model.Errorf(model.Internal,
			"the certificate authority of cluster %s issues no certificates for %s", ca.cluster, w.Identity)
	}
	template := &x509.Certificate{
		URIs:      []*url.URL{w.Identity.uri()},
		NotBefore: now.Add(-backdate),
		NotAfter:  earlier(now.Add(CertificateLife), ca.NotAfter()),
		KeyUsage:  x509.KeyUsageDigitalSignature,
		// A node is the server of its port, and a client of the cluster's server.
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	template.Subject.CommonName = strings.TrimPrefix(w.Identity.uri().Path, "/")
	for _, name := range w.Names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if !slices.Contains(template.DNSNames, name) {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	return sign(template, ca.generations[0].root, w.Public, ca.key)
}

// RenewAt returns when to renew a certificate: after two thirds of its lifetime.
func RenewAt(c *x509.Certificate) time.Time {
	return c.NotBefore.Add(c.NotAfter.Sub(c.NotBefore) * 2 / 3)
}

// NewKey returns a new private key for a certificate: ECDSA on P-256.
func NewKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// NewRequest returns a certificate request as PEM, which proves that the sender has the private key. It contains no
// name, because the registry determines the identity.
func NewRequest(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return "", err
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: requestType, Bytes: der})), nil
}

// ParseRequest returns the public key of a certificate request. INVALID, field csr: it is malformed, not signed with
// its own key, or the key is not ECDSA on P-256.
func ParseRequest(text string) (crypto.PublicKey, error) {
	if len(text) > model.MaxCSRBytes {
		return nil, model.InvalidField("csr", "it has %d bytes, at most %d are allowed", len(text), model.MaxCSRBytes)
	}
	block, _ := pem.Decode([]byte(text))
	if block == nil || block.Type != requestType {
		return nil, model.InvalidField("csr", "it is not a certificate request in PEM")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, model.InvalidField("csr", "it cannot be read as a certificate request")
	}
	if !isP256(request.PublicKey) {
		return nil, model.InvalidField("csr", "the key is not ECDSA on P-256")
	}
	if err := request.CheckSignature(); err != nil {
		return nil, model.InvalidField("csr", "the request is not signed with its own key")
	}
	return request.PublicKey, nil
}

func isP256(public crypto.PublicKey) bool {
	key, ok := public.(*ecdsa.PublicKey)
	return ok && key.Curve == elliptic.P256()
}
