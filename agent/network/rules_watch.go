package network

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/network/internal/routewatch"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// rulesSettle is the time in which changes count as one: a firewall that reloads first removes all rules and then adds
// them.
const rulesSettle = 200 * time.Millisecond

// rulesRest is the minimum time between two calls of changed, for hosts whose rules change constantly.
const rulesRest = time.Second

// Watch calls changed soon after the rules of nftables have changed or routes were lost, until ctx ends. Calls do not
// overlap.
func (r *Router) Watch(ctx context.Context, changed func()) {
	var mu sync.Mutex
	notify := func() {
		mu.Lock()
		defer mu.Unlock()
		changed()
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		routes := routewatch.Filter{Protocol: Protocol, IsOwn: anyAgentLink().MatchString}
		if err := routes.Watch(ctx, notify); err != nil {
			r.o.Logger.Debug("lost routes are only detected at heartbeats", "err", err)
		}
	})
	r.watchRules(ctx, notify)
}

// watchRules calls changed 0.2 s after the rules of nftables have changed. Connections to published ports
// fail while the rules are missing, so waiting for the next heartbeat would interrupt them for seconds.
func (r *Router) watchRules(ctx context.Context, changed func()) {
	events, err := ruleEvents()
	if err != nil {
		r.o.Logger.Debug("firewall changes are only detected at heartbeats", "err", err)
		return
	}
	defer events.Close()
	stop := context.AfterFunc(ctx, func() { _ = events.Close() })
	defer stop()
	buffer := make([]byte, 64<<10)
	for {
		if _, err := events.Read(buffer); err != nil && !errors.Is(err, unix.ENOBUFS) { // ENOBUFS: messages were lost
			return
		}
		// Messages within this time belong to the same change. The next iteration reads later ones.
		_ = events.SetReadDeadline(time.Now().Add(rulesSettle))
		for err = nil; err == nil || errors.Is(err, unix.ENOBUFS); {
			_, err = events.Read(buffer)
		}
		if ctx.Err() != nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		_ = events.SetReadDeadline(time.Time{})
		changed()
		if !delay.Sleep(ctx, rulesRest) {
			return
		}
	}
}

// ruleEvents subscribes to the kernel's messages about changes of nftables.
func ruleEvents() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("open a socket for changes of nftables: %w", err)
	}
	const group = 1 << (unix.NFNLGRP_NFTABLES - 1)
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: group}); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("listen for changes of nftables: %w", err)
	}
	return os.NewFile(uintptr(fd), "nftables"), nil
}
