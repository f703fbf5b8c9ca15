package netd

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/companion"
)

// ensureRunning connects to a net of the present version and sends it the state, unless the node has no instances.
func (c *Client) ensureRunning(ctx context.Context) {
	if c.net.Connected() || c.unused {
		return
	}
	instances := c.o.Instances()
	c.unused = len(instances) == 0
	var err error
	if !c.unused {
		err = c.net.ConnectOrStart(ctx)
	}
	if c.net.Connected() {
		err = c.sendState(instances)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil && c.failure == nil {
		c.o.Logger.Error("instances cannot resolve names; retrying", "err", err)
	}
	c.failure = err
}

func (c *Client) sendState(instances []Instance) error {
	requests := []request{{Sources: &c.o.Sources}}
	if c.names != nil {
		requests = append(requests, request{Update: c.names.Snapshot()})
	}
	for name, f := range c.kept {
		requests = append(requests, keepRequest(name, f))
	}
	for _, r := range requests {
		if _, err := c.call(r); err != nil {
			return fmt.Errorf("send the state to net: %w", err)
		}
	}
	for _, instance := range instances {
		c.sendInstance(instance)
	}
	if !c.net.Connected() {
		return companion.ErrDisconnected
	}
	return nil
}

// StopIfUnused ends net and waits for that, unless it has instances.
func (c *Client) StopIfUnused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.net.Connected() {
		c.net.Connect()
		defer c.net.Disconnect() // it has not got the state
	}
	if status, err := c.call(request{Quit: true}); err == nil && len(status.Machines) == 0 {
		c.net.EndProcess(unix.SIGTERM)
		c.net.Disconnect()
		c.net.ReapChildren()
		c.problems = nil
	}
}

func (c *Client) call(r request) (answer response, err error) {
	err = c.net.Call(r, &answer, r.files...)
	if err != nil && !errors.Is(err, companion.ErrDisconnected) && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.o.Logger.Warn("lost the connection to muster-net, which answers DNS queries of instances", "err", err)
	}
	return answer, err
}
