package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
)

// CertificateAuthority is an authority that signs the certificates of the server and the nodes.
type CertificateAuthority = operations.CertificateAuthority

// CertificateAuthorities returns the authorities of the cluster, newest first. It is empty if the server has no TLS.
func (c *Client) CertificateAuthorities(ctx context.Context) ([]CertificateAuthority, error) {
	answer, err := operations.ListCertificateAuthorities(ctx, c.repeating)
	return answer.CertificateAuthorities, err
}

// RotateCertificateAuthority replaces the issuing authority if it still has this pin, and returns all authorities. It
// returns CONFLICT if the pin differs or the server has no TLS.
func (c *Client) RotateCertificateAuthority(ctx context.Context, pin string) ([]CertificateAuthority, error) {
	answer, err := operations.RotateCertificateAuthority(ctx, c.once, optional(pin))
	return orZero(answer.RotateCertificateAuthority).CertificateAuthorities, err
}
