package main

import (
	"strings"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// stages divide the tests that the full tier adds to the gate, so that each stage takes less than 30 minutes.
var stages = []string{"server", "commands", "agent", "console", "scenarios-1", "scenarios-2"}

// stageOf returns the stage of a test of the full tier, and "" for a test of another tier.
func stageOf(t tier.Declaration) string {
	isScenario := t.Package == e2e
	switch {
	case t.Tier != tier.Full:
		return ""
	case strings.HasPrefix(t.Package, "server/console"), isScenario && strings.HasPrefix(t.Name, "TestConsole_"):
		return "console"
	case isScenario && t.Name < "TestM":
		return "scenarios-1"
	case isScenario:
		return "scenarios-2"
	case strings.HasPrefix(t.Package, "agent"):
		return "agent"
	case strings.HasPrefix(t.Package, "cmd/"):
		return "commands"
	}
	return "server" // with the libraries and the simulation
}
