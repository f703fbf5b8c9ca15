//go:build !linux || client

package cli

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
)

const firstSteps = `To begin, start a cluster on a Linux machine, and deploy the Compose file of this directory:

  muster init root@203.0.113.7
  muster up --host web=shop.example`

func daemonCommands(*kit.CLI) []*cobra.Command {
	return kit.LeftOut("dev", "server", "agent", "doctor")
}
