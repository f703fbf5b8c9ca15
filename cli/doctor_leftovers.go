package cli

import (
	"context"
	"os"
	"time"

	"github.com/muster-cloud/muster/agent/nspawn"
)

// leftoverGrace is the time that an instance without files gets to stop before it is killed.
const leftoverGrace = 10 * time.Second

// removeLeftovers ends the instances whose files were deleted, and removes their networks.
func (a *app) removeLeftovers(ctx context.Context) error {
	if os.Geteuid() != 0 {
		return usageError("--remove-leftovers needs root; run it with sudo")
	}
	all, err := nspawn.Leftovers()
	if err != nil {
		return err
	}
	for _, l := range all {
		if l.MovedTo != "" {
			a.say("left %s alone: it was moved to %s", l.StateDir, l.MovedTo)
			continue
		}
		if err := l.Remove(ctx, leftoverGrace); err != nil {
			return err
		}
		a.say("removed %s of %s", counted(len(l.Machines), "instance"), l.StateDir)
	}
	if len(all) == 0 {
		a.say("there are no leftovers")
	}
	return nil
}
