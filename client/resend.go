package client

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/muster-cloud/muster/client/internal/replay"
	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/model"
)

const (
	// leaderPatience is the least time for which an interrupted transfer waits for the next leader.
	leaderPatience = 30 * time.Second
	leaderLook     = 250 * time.Millisecond
)

// resend calls send with the content of body. With several servers, it does so again if the leader is lost meanwhile.
func (c *Client) resend[T any](ctx context.Context, body io.Reader, send func(io.Reader) (*T, error)) (*T, error) {
	if c.options.Tries == 1 || !c.hasSeveralServers(ctx) {
		return send(body)
	}
	content := replay.New(body)
	defer content.Close()
	for try := uint(1); ; try++ {
		result, err := send(content.NewReader())
		if !isInterrupted(err) || try == c.options.Tries || !content.IsIntact() || !c.awaitLeader(ctx) {
			return result, err
		}
	}
}

func isInterrupted(err error) bool {
	known, ok := errors.AsType[*model.Error](err)
	return ok && known.Code == model.Unavailable && known.Details[takeover.ByLeaderDetail] == nil
}

// hasSeveralServers asks the server, unless the client knows the answer or cannot learn it.
func (c *Client) hasSeveralServers(ctx context.Context) bool {
	_, known := c.servers.present()
	config := c.options.Transport.TLSClientConfig
	if len(known) == 0 && !c.servers.heard.Load() && config != nil && config.ServerName == auth.ServerName {
		_, _ = operations.ReadServerInfo(ctx, c.once) // the transfer reports any error
		_, known = c.servers.present()
	}
	return len(known) > 0
}

// awaitLeader moves to a server that is ready, and returns false if there is none in time.
func (c *Client) awaitLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, max(leaderPatience, c.options.Timeout))
	defer cancel()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(leaderLook):
		}
		c.findServer(ctx)
		if c.readiness(c.address()).ready {
			return true
		}
	}
}
