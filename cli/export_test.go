package cli

import (
	"iter"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
)

// Commands returns every command.
func Commands() iter.Seq[*cobra.Command] { return kit.WalkCommands(referenceRoot()) }
