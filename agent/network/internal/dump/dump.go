// Package dump lists objects of the kernel over netlink, and repeats a listing that a change has interrupted.
package dump

import (
	"errors"
	"time"

	"github.com/vishvananda/netlink"
)

// A listing is repeated at once, and after quickAttempts with pauses, which let a burst of changes end.
const (
	quickAttempts, maxAttempts = 20, 2000
	pause                      = time.Millisecond
)

// Repeat calls list until it is not interrupted. It gives up after some seconds, and returns the last result.
func Repeat[T any](list func() (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		result, err := list()
		if !errors.Is(err, netlink.ErrDumpInterrupted) || attempt == maxAttempts {
			return result, err
		}
		if attempt >= quickAttempts {
			time.Sleep(pause)
		}
	}
}

// Links returns all interfaces.
func Links() ([]netlink.Link, error) { return Repeat(netlink.LinkList) }

// Addresses returns the addresses of an interface.
func Addresses(link netlink.Link, family int) ([]netlink.Addr, error) {
	return Repeat(func() ([]netlink.Addr, error) { return netlink.AddrList(link, family) })
}

// Routes returns the routes of the main table.
func Routes(family int) ([]netlink.Route, error) {
	return Repeat(func() ([]netlink.Route, error) { return netlink.RouteList(nil, family) })
}
