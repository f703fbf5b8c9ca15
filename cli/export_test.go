package cli

import (
	"iter"

	"github.com/spf13/cobra"
)

// Commands returns every command.
func Commands() iter.Seq[*cobra.Command] { return tree(referenceRoot()) }
