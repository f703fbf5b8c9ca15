package quorum

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
)

// ServerName is the name that members request by SNI. It does not exist in DNS.
const ServerName = "peer.muster.internal"

const keyBytes = ed25519.SeedSize

func newKey() []byte {
	seed := make([]byte, keyBytes)
	_, _ = rand.Read(seed) // never fails
	return seed
}

var errStranger = errors.New("it is not a server of this cluster")

// sharedTLS returns the configuration for both ends of a connection between members. Each end proves that it has the
// shared key. Neither clocks nor the certificate authority matter.
func sharedTLS(seed []byte) (*tls.Config, error) {
	key := ed25519.NewKeyFromSeed(seed)
	public := key.Public().(ed25519.PublicKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: ServerName, NextProtos: []string{"http/1.1"},
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth:   tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, // VerifyConnection replaces the standard check
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 || !public.Equal(state.PeerCertificates[0].PublicKey) {
				return errStranger
			}
			return nil
		},
	}, nil
}
