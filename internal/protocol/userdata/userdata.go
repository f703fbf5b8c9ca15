// Package userdata names the systemd units that run the user data of an instance, by which the agent and the command
// line both tell whether it has failed. It runs nothing.
package userdata

import (
	"fmt"
	"strings"
)

// Unit runs a script in an image without cloud-init.
const Unit = "muster-user-data.service"

// CheckUnit fails if cloud-init has skipped the user data, and prints why. RunsIn takes it for a stage of cloud-init.
const CheckUnit = "cloud-init-muster-check.service"

// RunsIn reports whether a unit runs user data: muster's own, or a stage of cloud-init.
func RunsIn(unit string) bool {
	return EndsIn(unit) || unit == "cloud-config.service" || strings.HasPrefix(unit, "cloud-init")
}

// EndsIn reports whether a unit is the last one that runs user data. It stays active after a success.
func EndsIn(unit string) bool { return unit == Unit || unit == "cloud-final.service" }

// DescribeFailure says that the user data of an instance has failed in a unit, and what to do.
func DescribeFailure(instance, unit string) string {
	return fmt.Sprintf("the user data of instance %s has failed in %s; see muster logs %[1]s, "+
		"and after the repair run muster exec %[1]s -- systemctl reset-failed", instance, unit)
}
