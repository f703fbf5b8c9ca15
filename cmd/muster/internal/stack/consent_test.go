package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// The inputs of these mutations have no field acknowledge, so only the extensions of the request carry the consent.
func TestRisks_AServiceAndAJobCanBecomeASecondWriter(t *testing.T) {
	c := newCluster(t, 1)
	c.muster(exit.OK, "deploy db --volume rows:/data -- serve")
	c.muster(exit.OK, "deploy cache --volume keys:/data -- serve")

	const deploy = "service deploy repair --type NANO --volume rows:/data"
	c.muster(exit.Conflict, deploy+" -- serve", "--acknowledge VOLUME_SHARED:rows")
	c.muster(exit.OK, "service list", "not repair")
	c.muster(exit.OK, deploy+" --acknowledge VOLUME_SHARED:rows -- serve")
	c.muster(exit.OK, "service list", "repair")

	const create = "job create reports/export --image minimal --volume keys:/data -- export"
	c.onTerminal(exit.Conflict, create, "n", "Continue?", "nothing has changed")
	c.muster(exit.OK, "job list", "not reports/export")
	c.onTerminal(exit.OK, create, "y", "Continue?")
	c.muster(exit.OK, "job list", "reports/export")
}
