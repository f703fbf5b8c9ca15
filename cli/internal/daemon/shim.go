package daemon

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/cli/internal/exit"
)

// ShimCommand is the hidden command that the agent starts as the supervisor of each instance.
func ShimCommand() *cobra.Command {
	return &cobra.Command{
		Use: "shim", Hidden: true, DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			if status := nspawn.Shim(args, failpoint.FromEnvironment()); status != 0 {
				return exit.Status(status)
			}
			return nil
		},
	}
}
