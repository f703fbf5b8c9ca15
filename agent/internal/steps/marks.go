package steps

import (
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// shutdownTime is the time after which an agent that still runs concludes that the host does not shut down.
const shutdownTime = 5 * time.Minute

// Marks has the agent's own knowledge of machines, which drivers do not report.
type Marks struct {
	Failed map[string]string // why a launch could not be attempted
	Remove map[string]bool   // named by the registry as terminated
	Revive map[string]bool   // ended by a restart of the host
	Past   map[string]bool   // had ended before this agent started, and stay ended
}

// EndedByShutdown reports whether the host's shutdown has ended a machine. The agent may see that when systemd stops it
// later than the machine. The next agent starts the machine again.
func (m Marks) EndedByShutdown(machine driver.Status) bool {
	endedWithHost := machine.State == driver.Exited && EndCode(machine) == model.BecauseNodeRestarted
	return endedWithHost && !m.Past[machine.Spec.Machine]
}

// endedByAbortedShutdown reports whether a machine has to be started again because the host did not shut down after
// all.
func (m Marks) endedByAbortedShutdown(machine driver.Status) bool {
	return m.EndedByShutdown(machine) && time.Since(machine.Ended) > shutdownTime
}

// wasInterrupted reports whether a machine's launch was cut short, or a restart or an aborted shutdown of the host has
// ended it.
func (m Marks) wasInterrupted(machine driver.Status) bool {
	return machine.Cut || m.Revive[machine.Spec.Machine] || m.endedByAbortedShutdown(machine)
}

// isTerminated reports whether the registry has named a machine of a disk as terminated. Assignments that still contain
// it are older.
func (m Marks) isTerminated(disk string) bool {
	for machine := range m.Remove {
		if DiskOf(machine) == disk {
			return true
		}
	}
	return false
}

// EndCode returns why a machine has ended, also if an older supervisor has recorded that.
func EndCode(machine driver.Status) model.ReasonCode {
	return model.ProcessReasonCode(machine.ReasonCode, machine.Reason)
}
