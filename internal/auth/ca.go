package auth

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"time"
)

const (
	// authorityLife is the lifetime of a certificate authority.
	authorityLife = 10 * 365 * 24 * time.Hour
	// CertificateLife is the lifetime of the certificates that it issues.
	CertificateLife = 30 * 24 * time.Hour
	// backdate is the time before its issue from which a certificate is valid, for machines whose clock is slow.
	backdate = 10 * time.Minute
	// maxGenerations limits the number of presented authorities. A machine that trusts only an older one must join
	// again.
	maxGenerations = 4
)

// CA is the certificate authority of a cluster, with its previous generations. It is immutable: Rotate returns a new
// CA. It is safe for concurrent use.
type CA struct {
	cluster string
	key     *ecdsa.PrivateKey
	// generations are the authorities, newest first. key belongs to the first one; the private keys of the others are
	// deleted.
	generations []generation
}

// generation is an authority with one key.
type generation struct {
	root  *x509.Certificate // self-signed
	cross *x509.Certificate // same key, signed by the previous generation; nil for the first one
}

// NewCA returns the first authority of a cluster: ECDSA on P-256, valid for 10 years.
func NewCA(cluster string, now time.Time) (*CA, error) {
	if !isPlain(cluster) {
		return nil, fmt.Errorf("create a certificate authority: %q is not the uid of a cluster", cluster)
	}
	ca := &CA{cluster: cluster}
	if err := ca.begin(now); err != nil {
		return nil, err
	}
	return ca, nil
}

// begin adds a new key and its self-signed certificate as the newest generation.
func (ca *CA) begin(now time.Time) (err error) {
	if ca.key, err = NewKey(); err != nil {
		return fmt.Errorf("create the key of a certificate authority: %w", err)
	}
	template := authorityTemplate(ca.cluster, now)
	root, err := sign(template, template, ca.key.Public(), ca.key)
	if err != nil {
		return err
	}
	ca.generations = slices.Insert(ca.generations, 0, generation{root: root})
	return nil
}

func authorityTemplate(cluster string, now time.Time) *x509.Certificate {
	var name [4]byte
	_, _ = rand.Read(name[:]) // never fails
	return &x509.Certificate{
		Subject:               pkix.Name{CommonName: "muster CA " + hex.EncodeToString(name[:])},
		URIs:                  []*url.URL{authority(cluster).uri()},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
}

// Rotate returns an authority with a new key. Certificates of the old one stay valid. Machines that trust only the old
// authority accept the new one, because the old key signs it before it is deleted. Expired authorities, and all but the
// newest four, are left out.
func (ca *CA) Rotate(now time.Time) (*CA, error) {
	next := &CA{cluster: ca.cluster, generations: slices.Clone(ca.generations)}
	if err := next.begin(now); err != nil {
		return nil, err
	}
	newest, before := &next.generations[0], next.generations[1]
	template := *newest.root
	template.SerialNumber = nil // x509 draws a new one
	template.NotAfter = earlier(newest.root.NotAfter, before.root.NotAfter)
	cross, err := sign(&template, before.root, newest.root.PublicKey, ca.key)
	if err != nil {
		return nil, err
	}
	newest.cross = cross
	keep := 1
	for keep < min(len(next.generations), maxGenerations) && now.Before(next.generations[keep].root.NotAfter) {
		keep++
	}
	next.generations = next.generations[:keep]
	next.generations[keep-1].cross = nil // its signer is not presented
	return next, nil
}

// ClusterUID returns the uid of the authority's cluster.
func (ca *CA) ClusterUID() string { return ca.cluster }

// Pin returns the pin of the newest authority, for join tokens.
func (ca *CA) Pin() Pin { return PinOf(ca.generations[0].root) }

// Roots returns the authorities that members of the cluster trust, newest first.
func (ca *CA) Roots() []*x509.Certificate {
	roots := make([]*x509.Certificate, len(ca.generations))
	for i, g := range ca.generations {
		roots[i] = g.root
	}
	return roots
}

// Chain returns the certificates to present after one of the newest authority. With them, machines that trust or pin
// any of the authorities can verify it.
func (ca *CA) Chain() [][]byte {
	var chain [][]byte
	for _, g := range ca.generations {
		if g.cross != nil {
			chain = append(chain, g.cross.Raw)
		}
	}
	for _, g := range ca.generations {
		chain = append(chain, g.root.Raw)
	}
	return chain
}

// NotAfter returns when the newest authority expires. Rotate it long before.
func (ca *CA) NotAfter() time.Time { return ca.generations[0].root.NotAfter }

// sign creates a certificate, signed by the parent's key.
func sign(template, parent *x509.Certificate, public any, key *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate: %w", err)
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the signed certificate: %w", err)
	}
	return c, nil
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
