package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

// authority manages the certificate authority of the cluster, which the database stores. It issues the certificates of
// the server and of nodes. It is safe for concurrent use.
type authority struct {
	store authorityStore
	dir   string
	names []string // names and addresses of the server
	log   *slog.Logger
	now   func() time.Time

	mu      sync.Mutex
	ca      *auth.CA
	own     *tls.Certificate // certificate of the server; nil: issue one on demand
	renewAt time.Time        // when to replace own
}

// Rotate replaces the certificate authority with one that has a new key. Existing certificates remain valid. It returns
// CONFLICT if pin is set and is not that of the current authority.
func (a *authority) Rotate(pin string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.ca.Pin().String(); pin != "" && pin != now {
		return model.Errorf(model.Conflict,
			"the certificate authority was already replaced; the current one has the pin %s", now)
	}
	next, err := a.ca.Rotate(a.now())
	if err != nil {
		return err
	}
	if err := a.save(context.Background(), next); err != nil {
		return err
	}
	a.log.Info("the certificate authority was replaced", "ends", next.NotAfter())
	return nil
}

// current returns the current certificate authority.
func (a *authority) current() *auth.CA {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ca
}

// Pin returns the pin of the current authority for join tokens.
func (a *authority) Pin() auth.Pin { return a.current().Pin() }

// Authorities returns the trusted authorities, newest first.
func (a *authority) Authorities() []*model.CertificateAuthority {
	var all []*model.CertificateAuthority
	for i, root := range a.current().Roots() {
		all = append(all, &model.CertificateAuthority{
			Pin: auth.PinOf(root).String(), NotBefore: root.NotBefore, NotAfter: root.NotAfter, Issues: i == 0,
			Certificate: string(auth.EncodeBundle([]*x509.Certificate{root})),
		})
	}
	return all
}

// trust returns the authorities whose certificates the server accepts.
func (a *authority) trust() auth.Trust { return auth.Trust{Roots: a.current().Roots()} }

// Issue signs the certificate request of a node. An invalid request returns INVALID for the field csr.
func (a *authority) Issue(csr string, node model.NodeUID) (certificate, ca string, err error) {
	public, err := auth.ParseRequest(csr)
	if err != nil {
		return "", "", err
	}
	by := a.current()
	c, err := by.Issue(auth.Wish{Public: public, Identity: auth.NodeIdentity(by.ClusterUID(), node)}, a.now())
	if err != nil {
		return "", "", err
	}
	return string(auth.EncodeBundle([]*x509.Certificate{c})), string(auth.EncodeBundle(by.Roots())), nil
}

// certificate returns the server's own certificate for serving and for calling agents. It issues a new one after two
// thirds of the validity. Existing connections are not affected.
func (a *authority) certificate() (*tls.Certificate, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	if a.own != nil && now.Before(a.renewAt) && !now.Before(a.own.Leaf.NotBefore) {
		return a.own, nil
	}
	key, err := auth.NewKey()
	if err != nil {
		return nil, fmt.Errorf("create a key for the server's certificate: %w", err)
	}
	leaf, err := a.ca.Issue(auth.Wish{Public: key.Public(), Identity: auth.ServerIdentity(a.ca.ClusterUID()), Names: a.names}, now)
	if err != nil {
		return nil, fmt.Errorf("issue the server's certificate: %w", err)
	}
	a.own = &tls.Certificate{Certificate: append([][]byte{leaf.Raw}, a.ca.Chain()...), PrivateKey: key, Leaf: leaf}
	a.renewAt = auth.RenewAt(leaf)
	a.log.Info("the server has a new certificate", "until", leaf.NotAfter)
	return a.own, nil
}

// party returns the TLS identity of the server.
func (a *authority) party() auth.Party {
	return auth.Party{Trust: a.trust, Certificate: a.certificate, Now: a.now}
}
