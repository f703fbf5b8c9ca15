package nspawn

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// waitingLog returns the place in a machine where the log of a service waits until the service starts there.
func waitingLog(m machine.Machine, service string) machine.Machine {
	return machine.Machine{State: m.Path("earlier"), Name: service}
}

// continueLogs gives a new machine the logs of its predecessor and of that machine's services.
func (d *Driver) continueLogs(m machine.Machine, predecessor driver.Spec) error {
	before := d.machine(predecessor.Machine)
	logs := map[string]machine.Machine{} // by service
	waiting, err := os.ReadDir(filepath.Dir(waitingLog(before, "any").Dir()))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range waiting {
		logs[entry.Name()] = waitingLog(before, entry.Name())
	}
	started, err := d.serviceNames(before.Name + ".")
	for _, name := range started {
		ref := machine.RefOf(name)
		logs[ref.Name] = d.serviceAt(ref)
	}
	for service, log := range logs {
		err = errors.Join(err, waitingLog(m, service).ContinueConsole(log, predecessor.Generation))
	}
	return errors.Join(err, m.ContinueConsole(before, predecessor.Generation))
}

// continueServiceLog prepares the log of a service for a start, with the output that waits from earlier machines.
func (d *Driver) continueServiceLog(ref driver.ProcessRef) error {
	at := d.serviceAt(ref)
	if machine.Exists(at.Path("console.log")) {
		return at.MarkStart()
	}
	return at.ContinueConsole(waitingLog(d.machine(ref.Machine), ref.Name), 0)
}
