package reporting

import (
	"sync"

	"github.com/muster-cloud/muster/agent/internal/loop"
)

// Trigger signals that a report is due, and remembers how much of the node may have changed. Its methods never
// block for long, and may be called with the agent's lock.
type Trigger struct {
	Signal loop.Signal

	mu      sync.Mutex
	isWhole bool   // anything may have changed
	machine string // otherwise, only the registered services of this machine have changed
}

// Raise asks for a report that examines the whole node.
func (t *Trigger) Raise() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isWhole = true
	t.Signal.Raise()
}

// RaiseForServices asks for a report that examines at least the services of a machine.
func (t *Trigger) RaiseForServices(machine string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.machine != "" && t.machine != machine {
		t.isWhole = true
	}
	t.machine = machine
	t.Signal.Raise()
}

// Take returns the machine whose services are all that has changed since the last call, or "" for the whole node.
func (t *Trigger) Take() (machine string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isWhole {
		machine = t.machine
	}
	t.isWhole, t.machine = false, ""
	return machine
}
