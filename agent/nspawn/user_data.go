package nspawn

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/protocol/userdata"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// userDataAttempts is the number of queries without an answer after which the result of user data is unknown.
const userDataAttempts = 5

// awaitsUserData reports whether the boot of a machine has ended, and the result of its user data is yet to be read.
func awaitsUserData(status driver.Status) bool {
	return status.State == driver.Running && !status.Booting && status.UserData == model.UserDataPending
}

// requestUserData has followUserData read the result, because List must not wait for the systemd of a machine.
func (d *Driver) requestUserData(name string) {
	select {
	case d.userDataDue <- name:
	default: // the next List asks again
	}
}

// followUserData records the requested results and sends the names of their machines, until ctx ends.
func (d *Driver) followUserData(ctx context.Context, changed chan<- string) {
	var work sync.WaitGroup
	defer work.Wait()
	var reading sync.Map
	for {
		var name string
		select {
		case <-ctx.Done():
			return
		case name = <-d.userDataDue:
		}
		if _, isRead := reading.LoadOrStore(name, true); isRead {
			continue
		}
		work.Go(func() {
			defer reading.Delete(name)
			if d.recordUserData(ctx, d.machine(name)) {
				sendName(ctx, changed, name)
			}
		})
	}
}

// recordUserData reports whether it has replaced the pending result of a machine.
func (d *Driver) recordUserData(ctx context.Context, m machine.Machine) bool {
	if m.UserData().Status != model.UserDataPending {
		return false
	}
	var units [][]string
	for range userDataAttempts {
		if units = d.querySystemd(ctx, m.Name, "list-units", "--type=service"); units != nil {
			break
		}
		if !delay.Sleep(ctx, time.Second) {
			return false
		}
	}
	result := judgeUserData(units)
	if result.Status == model.UserDataPending {
		return false
	}
	unlock, err := d.keys.lock(ctx, m.Name) // a new file would make a removal fail
	if err != nil {
		return false
	}
	defer unlock()
	return m.WriteUserData(result) == nil // otherwise it was removed, or the next List asks again
}

// judgeUserData reads the rows of systemctl list-units. The result is unknown if the user data has not run, as in
// emergency mode.
func judgeUserData(units [][]string) (result machine.UserDataResult) {
	for _, row := range units {
		if len(row) < 3 || !userdata.RunsIn(row[0]) {
			continue
		}
		switch name, state := row[0], row[2]; {
		case state == "failed":
			return machine.UserDataResult{Status: model.UserDataFailed, FailedUnit: model.Printable(name, 100)}
		case userdata.EndsIn(name) && state == "active":
			result.Status = model.UserDataSucceeded
		case userdata.EndsIn(name): // a machine that has lost its supervisor counts as booted too early
			result.Status = model.UserDataPending
		}
	}
	return result
}
