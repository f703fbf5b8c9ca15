// Package routewatch notices when routes have to be set again. It changes none.
package routewatch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// settle is the time in which changes count as one. It also paces a contest with a program that keeps deleting routes.
const settle = 100 * time.Millisecond

// Filter says which changes matter.
type Filter struct {
	Protocol uint8                  // of the caller's routes
	IsOwn    func(link string) bool // reports whether the caller configures an interface itself
}

// Watch calls changed until ctx ends: after a route of the protocol was deleted, and after an interface has got its
// network. The kernel does not report the routes that it drops with an address or a link.
func (f Filter) Watch(ctx context.Context, changed func()) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return fmt.Errorf("open a socket for changes of routes: %w", err)
	}
	events := os.NewFile(uintptr(fd), "routes")
	defer events.Close()
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_IPV4_ROUTE}); err != nil {
		return fmt.Errorf("listen for changes of routes: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = events.Close() })()
	buffer := make([]byte, 8<<10)
	due := false
	for {
		n, err := events.Read(buffer)
		lost := errors.Is(err, unix.ENOBUFS)
		messages, _ := syscall.ParseNetlinkMessage(buffer[:n]) // the kernel sends whole ones
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			due = false
			_ = events.SetReadDeadline(time.Time{})
			changed()
		case err != nil && !lost:
			return err
		case !due && (lost || slices.ContainsFunc(messages, f.matches)):
			due = true
			_ = events.SetReadDeadline(time.Now().Add(settle))
		}
	}
}

func (f Filter) matches(m syscall.NetlinkMessage) bool {
	if len(m.Data) < unix.SizeofRtMsg {
		return false
	}
	route := nl.DeserializeRtMsg(m.Data)
	if m.Header.Type == unix.RTM_DELROUTE {
		return route.Protocol == f.Protocol
	}
	if route.Protocol == f.Protocol || route.Table != unix.RT_TABLE_MAIN || route.Scope != unix.RT_SCOPE_LINK {
		return false
	}
	attributes, _ := syscall.ParseNetlinkRouteAttr(&m)
	for _, a := range attributes {
		if a.Attr.Type == unix.RTA_OIF {
			link, err := netlink.LinkByIndex(int(nl.NativeEndian().Uint32(a.Value)))
			return err == nil && !f.IsOwn(link.Attrs().Name)
		}
	}
	return false
}
