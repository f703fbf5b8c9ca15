package netd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const pollInterval = 5 * time.Millisecond

var errDisconnected = errors.New("the connection to net has ended")

// ensureRunning connects to a net of the present version and sends it the state, unless the node has no instances.
func (c *Client) ensureRunning(ctx context.Context) {
	if c.link != nil || c.unused {
		return
	}
	instances := c.o.Instances()
	c.unused = len(instances) == 0
	var err error
	if !c.unused {
		err = c.connectOrStart(ctx)
	}
	if c.link != nil {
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

func (c *Client) connectOrStart(ctx context.Context) error {
	previous := c.connect()
	if status, err := c.call(request{Status: true}); err == nil && status.Program == identifyProgram(c.o.Program) {
		return nil
	}
	c.disconnect()
	err := c.startProcess(ctx, previous)
	if err == nil || ctx.Err() != nil {
		return err
	}
	if c.connect(); c.link != nil {
		c.o.Logger.Warn("net of the previous version continues until the agent restarts", "err", err)
	}
	return fmt.Errorf("start the process net: %w", err)
}

// startProcess starts net and connects to it. previous is the PID of its predecessor, or 0.
func (c *Client) startProcess(ctx context.Context, previous int) error {
	if err := os.MkdirAll(c.o.Dir, 0o700); err != nil {
		return err
	}
	child, err := c.o.Start(ctx)
	if err != nil {
		return err
	}
	if child != nil {
		c.children = append(c.children, child)
	}
	wait := callTimeout
	if c.failure != nil { // all callers wait meanwhile, and the next attempt finds a slow net
		wait = checkInterval / 4
	}
	// Also after the end of ctx: StopIfUnused could not find a net that does not listen yet.
	for deadline := time.Now().Add(wait); time.Now().Before(deadline); time.Sleep(pollInterval) {
		if pid := c.connect(); pid != 0 && pid != previous {
			return nil
		}
		c.disconnect()
		c.reapChildren()
		if child != nil && !slices.Contains(c.children, child) {
			return fmt.Errorf("it has ended; see %s/log", c.o.Dir)
		}
	}
	return fmt.Errorf("it does not answer; see journalctl -t muster-net, or %s/log", c.o.Dir)
}

// connect sets link if net listens. It returns the PID of net, or 0.
func (c *Client) connect() int {
	if c.link, _ = dial(c.o.Dir); c.link == nil {
		return 0
	}
	peer, err := c.link.peer()
	if err != nil {
		return 0
	}
	if fd, err := unix.PidfdOpen(int(peer.Pid), 0); err == nil {
		c.pidfd = os.NewFile(uintptr(fd), "net")
	}
	return int(peer.Pid)
}

func (c *Client) disconnect() {
	if c.link != nil {
		_ = c.link.Close()
		_ = c.pidfd.Close() // may be nil
	}
	c.link = nil
	c.pidfd = nil
}

// call sends a request. If that fails it disconnects, and kills a net that is stuck.
func (c *Client) call(r request) (response, error) {
	if c.link == nil {
		return response{}, errDisconnected
	}
	answer, err := c.link.call(r)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.o.Logger.Error("the process net does not answer; replacing it")
		c.endProcess(unix.SIGKILL)
	}
	if err != nil {
		c.disconnect()
	}
	return answer, err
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
	if c.link == nil {
		return errDisconnected
	}
	return nil
}

// StopIfUnused ends net and waits for that, unless it has instances.
func (c *Client) StopIfUnused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.link == nil {
		c.connect()
		defer c.disconnect() // it has not got the state
	}
	if status, err := c.call(request{Quit: true}); err == nil && len(status.Machines) == 0 {
		c.endProcess(unix.SIGTERM)
		c.disconnect()
		c.reapChildren()
		c.problems = nil
	}
}

// endProcess sends a signal to the connected net and waits for its end.
func (c *Client) endProcess(signal unix.Signal) {
	if c.pidfd == nil || unix.PidfdSendSignal(int(c.pidfd.Fd()), signal, nil, 0) != nil {
		return
	}
	ended := []unix.PollFd{{Fd: int32(c.pidfd.Fd()), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(ended, int(callTimeout.Milliseconds())); !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

func (c *Client) reapChildren() {
	c.children = slices.DeleteFunc(c.children, func(child *os.Process) bool {
		if pid, _ := unix.Wait4(child.Pid, nil, unix.WNOHANG, nil); pid == 0 {
			return false
		}
		_ = child.Release()
		return true
	})
}
