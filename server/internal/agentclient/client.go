// Package agentclient calls the port of an agent over HTTP, to nudge the agent or to ask for its identity. With TLS, it
// accepts only the certificate of the node that it means to call.
package agentclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/internal/authority"
)

const (
	// callTimeout limits a call to an agent. Calls are best effort: the next heartbeat delivers the same information.
	callTimeout = 2 * time.Second
	// maxAnswer limits how much of an agent's response is read, in bytes.
	maxAnswer = 4096
)

// Client calls agents over HTTP. The registry limits the number of concurrent calls.
type Client struct {
	client       *http.Client         // for agents without TLS
	authority    *authority.Authority // nil if the server has no TLS
	sent, failed atomic.Int64
}

// New returns a client. ca is nil if the server has no TLS.
func New(ca *authority.Authority) *Client {
	plain := &http.Transport{MaxIdleConns: 256, MaxIdleConnsPerHost: 1, IdleConnTimeout: 30 * time.Second}
	return &Client{authority: ca, client: newHTTPClient(plain)}
}

func newHTTPClient(transport *http.Transport) *http.Client {
	return &http.Client{
		Timeout: callTimeout,
		// Agents never redirect, and are not behind a proxy.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     transport,
	}
}

// Close closes the idle connections.
func (c *Client) Close() { c.client.CloseIdleConnections() }

// SentNudges returns the number of nudges that agents have accepted.
func (c *Client) SentNudges() int64 { return c.sent.Load() }

// FailedNudges returns the number of nudges that were not delivered.
func (c *Client) FailedNudges() int64 { return c.failed.Load() }

// target identifies the agent of a node.
type target struct {
	uid    model.NodeUID
	addr   string
	port   int
	secure bool
}

func (t target) address() string { return net.JoinHostPort(t.addr, strconv.Itoa(t.port)) }

// reach returns the client and the URL scheme for an agent. Each TLS call uses a new connection, because another
// machine may have taken over the address since the last call.
func (c *Client) reach(t target) (client *http.Client, scheme string, err error) {
	switch {
	case !t.secure:
		return c.client, "http", nil
	case c.authority == nil:
		return nil, "", fmt.Errorf("call the agent at %s: it requires TLS, but this server has none", t.address())
	}
	config := c.authority.Party().CallNode(t.uid)
	return newHTTPClient(&http.Transport{DisableKeepAlives: true, TLSClientConfig: config}), "https", nil
}

// Nudge tells an agent that the desired revision of its node has changed.
func (c *Client) Nudge(ctx context.Context, n state.Nudge) error {
	body, err := json.Marshal(struct {
		Instance        model.InstanceID `json:"instance"`
		DesiredRevision int64            `json:"desiredRevision"`
		Incarnation     int64            `json:"incarnation"`
	}{n.Instance, n.DesiredRevision, n.Incarnation})
	if err != nil {
		return fmt.Errorf("encode the nudge: %w", err)
	}
	path := "/instances/" + url.PathEscape(string(n.Instance)) + "/provision"
	if _, err := c.call(ctx, http.MethodPost, target{n.UID, n.Addr, n.Port, n.Secure}, path, body); err != nil {
		c.failed.Add(1)
		return err
	}
	c.sent.Add(1)
	return nil
}

// Identify asks the agent at the address of a node for its identity.
func (c *Client) Identify(ctx context.Context, n *model.Node) (model.NodeUID, int64, error) {
	at := target{n.UID, n.Addr, n.Port, n.Secure}
	answer, err := c.call(ctx, http.MethodGet, at, "/identity", nil)
	if err != nil {
		return "", 0, err
	}
	var who struct {
		UID         model.NodeUID `json:"uid"`
		Incarnation int64         `json:"incarnation"`
	}
	if err := json.Unmarshal(answer, &who); err != nil {
		return "", 0, fmt.Errorf("the agent at %s did not identify itself: %w", at.address(), err)
	}
	return who.UID, who.Incarnation, nil
}

// call sends a request to an agent and returns the response body. Any status outside 2xx is an error.
func (c *Client) call(ctx context.Context, method string, at target, path string, body []byte) ([]byte, error) {
	address := at.address()
	client, scheme, err := c.reach(at)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, scheme+"://"+address+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("call the agent at %s: %w", address, err)
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("call the agent at %s: %w", address, err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("read the answer of the agent at %s: %w", address, err)
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("the agent at %s answered %s", address, response.Status)
	}
	return answer, nil
}
