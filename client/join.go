package client

import (
	"context"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ServerTime returns the server's time in whole seconds. It sends no access key.
func (c *Client) ServerTime(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.beside("healthz").String(), nil)
	if err != nil {
		return time.Time{}, c.fromCall(err)
	}
	response, err := c.route(request)
	if err != nil {
		return time.Time{}, c.fromCall(err)
	}
	defer response.Body.Close()
	at, err := http.ParseTime(response.Header.Get("Date"))
	if err != nil || response.StatusCode != http.StatusOK {
		return time.Time{}, c.fromStatus(response.StatusCode, "the server did not return its time")
	}
	return at, nil
}

// JoinNode exchanges the client's join token for a node's uid, access key and certificate. A repeated call with the
// same private key returns the same node. It returns FORBIDDEN if the token was used, and ALREADY_EXISTS if another
// machine has the name.
func (c *Client) JoinNode(ctx context.Context, input model.JoinNodeInput) (*model.Joined, error) {
	answer, err := operations.JoinNode(ctx, c.once, input)
	return c.required(answer.JoinNode, err)
}

// RenewCertificate returns a new certificate for the node whose key the client uses.
func (c *Client) RenewCertificate(ctx context.Context, csr string) (*model.Certificates, error) {
	answer, err := operations.RenewCertificate(ctx, c.once, csr)
	return c.required(answer.RenewCertificate, err)
}
