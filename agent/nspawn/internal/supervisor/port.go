package supervisor

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// errPortTaken is the error for a port at which another process listens.
var errPortTaken = errors.New("another process of the instance already listens on it: stop that process, or choose another port")

// portIsFree returns an error if a process in the machine listens at a TCP port. The health checks of a service at that
// port would reach the other process and succeed.
func portIsFree(leader machine.Process, port int) error {
	if port == 0 {
		return nil
	}
	all, err := machine.ListenersOf(leader)
	if slices.ContainsFunc(all, func(at netip.AddrPort) bool { return int(at.Port()) == port }) {
		return fmt.Errorf("port %d: %w", port, errPortTaken)
	}
	return err
}
