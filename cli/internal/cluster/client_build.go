//go:build !linux || client

package cluster

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
)

func databaseCommands(*kit.CLI) []*cobra.Command { return kit.LeftOut("recover", "show", "restore") }

// SimCommand returns the stand-in for `muster sim`, which runs agents.
func SimCommand(*kit.CLI) *cobra.Command { return kit.LeftOut("sim")[0] }
