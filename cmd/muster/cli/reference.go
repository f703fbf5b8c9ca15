package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

// CommandReference returns an index of all commands as a Markdown table. The first row names the commands that belong
// to no group, and each group has a row with its summary and its subcommands.
func CommandReference() string {
	var singles []string
	var groupRows strings.Builder
	for _, c := range referenceRoot().Commands() {
		if !c.IsAvailableCommand() {
			continue
		}
		if c.HasAvailableSubCommands() {
			fmt.Fprintf(&groupRows, "| %s | %s |\n", cell(c.Short), listCommands(c))
		} else {
			singles = append(singles, "`"+c.CommandPath()+"`")
		}
	}
	singleRow := "| Commands without a group | " + strings.Join(singles, ", ") + " |\n"
	return "| subject | commands |\n|---|---|\n" + singleRow + groupRows.String()
}

// listCommands returns the full names of the commands in a group, formatted as code and separated by commas.
func listCommands(group *cobra.Command) string {
	var names []string
	for c := range kit.WalkCommands(group) {
		if c.IsAvailableCommand() && !kit.IsGroup(c) {
			names = append(names, "`"+c.CommandPath()+"`")
		}
	}
	return strings.Join(names, ", ")
}

// referenceRoot returns the commands in the order of their names, without the surroundings of a process.
func referenceRoot() *cobra.Command {
	cli := kit.New(kit.Std{LookupEnv: func(string) (string, bool) { return "", false }})
	root := newRootCommand(cli)
	prepareAll(cli, root)
	return root
}

// cell escapes a text for a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }
