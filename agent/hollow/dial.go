package hollow

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

var _ driver.Dialer = (*Driver)(nil)

// DialMachine fails without sending a packet. Nothing listens in a simulated machine, and a real host may have its
// address.
func (d *Driver) DialMachine(_ context.Context, machine, network, address string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.machines[machine]
	switch {
	case m == nil:
		return nil, fmt.Errorf("%w: %s", driver.ErrNotFound, machine)
	case m.at(time.Now()).State != driver.Running:
		return nil, model.Errorf(model.Conflict, "container %s does not run", machine)
	}
	return nil, fmt.Errorf("dial %s %s: the instance is simulated, and has no network", network, address)
}
