package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

// CommandReference returns an index of all commands in Markdown. Each command at the top level has a row with its
// summary, and the row of a group also names the group's subcommands.
func CommandReference() string {
	var singles, groups strings.Builder
	for _, c := range referenceRoot().Commands() {
		if !c.IsAvailableCommand() {
			continue
		}
		if c.HasAvailableSubCommands() {
			fmt.Fprintf(&groups, "| %s | %s |\n", cell(c.Short), listCommands(c))
		} else {
			fmt.Fprintf(&singles, "| `%s` | %s |\n", c.CommandPath(), cell(c.Short))
		}
	}
	return "## Single commands\n\n| command | effect |\n|---|---|\n" + singles.String() +
		"\n## Groups of commands\n\n| subject | commands |\n|---|---|\n" + groups.String()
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
