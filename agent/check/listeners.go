package check

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// namedListeners limits the addresses that an explanation names.
const namedListeners = 5

// explainRefusal adds to the error of a refused connection where the program does listen.
func (p *Probe) explainRefusal(ctx context.Context, address string, err error) error {
	if p.Listeners == nil || !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	all, unknown := p.Listeners(ctx)
	wanted, invalid := netip.ParseAddrPort(address)
	if unknown != nil || invalid != nil {
		return err
	}
	if len(all) == 0 {
		return fmt.Errorf("%w; nothing listens on any TCP port", err)
	}
	slices.SortFunc(all, netip.AddrPort.Compare)
	var others []string
	for _, at := range all {
		text := at.String()
		reachable := at.Addr().IsUnspecified() || at.Addr() == wanted.Addr()
		switch {
		case at.Port() != wanted.Port() && reachable:
			text = "port " + strconv.Itoa(int(at.Port()))
		case at.Port() != wanted.Port():
		case reachable && at.Addr().Is4():
			return err // it has just begun to listen
		default:
			return fmt.Errorf("%w; the program listens only on %s: make it listen on 0.0.0.0:%d", err, at, at.Port())
		}
		if !slices.Contains(others, text) && len(others) < namedListeners {
			others = append(others, text)
		}
	}
	return fmt.Errorf("%w; the program listens on %s, not on port %d",
		err, strings.Join(others, " and "), wanted.Port())
}

// listensElsewhere admits only addresses and fixed words, because other output can contain secrets.
var listensElsewhere = regexp.MustCompile(`^dial tcp \S+ connect: connection refused; ` +
	`(the program listens (?:only |on |port | and |, not |: make it listen |[0-9a-f.:\[\]])+)$`)

// ListensElsewhere returns the part of a check's output that says where the program listens instead, or "".
func ListensElsewhere(output string) string {
	if m := listensElsewhere.FindStringSubmatch(output); m != nil {
		return m[1]
	}
	return ""
}
