package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/text/phrase"
)

// CommandReference returns a table of every command in Markdown: its path and what it does.
func CommandReference() string {
	var b strings.Builder
	row := func(c *cobra.Command) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", c.CommandPath(), cell(c.Short))
	}
	header := func(title string) { fmt.Fprintf(&b, "\n## %s\n\n| command | effect |\n|---|---|\n", title) }
	root := referenceRoot()
	header("muster COMMAND")
	for _, c := range root.Commands() {
		if c.IsAvailableCommand() && !c.HasAvailableSubCommands() {
			row(c)
		}
	}
	for _, group := range root.Commands() {
		if !group.IsAvailableCommand() || !group.HasAvailableSubCommands() {
			continue
		}
		header(group.CommandPath())
		for c := range kit.WalkCommands(group) {
			if c.IsAvailableCommand() && !kit.IsGroup(c) {
				row(c)
			}
		}
	}
	return strings.TrimPrefix(b.String(), "\n")
}

// SettingReference returns tables of the settings of every command, of the server and of the agent in Markdown:
// flag, default and meaning.
func SettingReference() string {
	var b strings.Builder
	root := referenceRoot()
	table := func(title string, flags *pflag.FlagSet) {
		fmt.Fprintf(&b, "\n## %s\n\n| flag | default | meaning |\n|---|---|---|\n", title)
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Hidden || f.Deprecated != "" || f.Name == "help" {
				return
			}
			_, text := pflag.UnquoteUsage(f)
			standard := cmp.Or(code(phrase.ShortDuration(f.DefValue)), "none")
			fmt.Fprintf(&b, "| `--%s` | %s | %s%s |\n", f.Name, standard, cell(text), variableRemark(f))
		})
	}
	for _, name := range []string{"server", "agent"} {
		c, _, err := root.Find([]string{name})
		if err == nil {
			table("muster "+name, c.LocalNonPersistentFlags())
		}
	}
	table("Every command", root.PersistentFlags())
	return strings.TrimPrefix(b.String(), "\n")
}

// variableRemark describes the environment variables of a setting. It is empty if the setting has only the variable
// that is named after its flag, because the page states that rule once.
func variableRemark(f *pflag.Flag) string {
	variables := f.Annotations[kit.VariableKey]
	if len(variables) == 0 {
		return " (no variable)"
	}
	if slices.Equal(variables, []string{kit.VariableOf(f.Name)}) {
		return ""
	}
	return " (variables: " + code(variables...) + ")"
}

// referenceRoot returns the commands in the order of their names, without the surroundings of a process.
func referenceRoot() *cobra.Command {
	cli := kit.New(kit.Std{LookupEnv: func(string) (string, bool) { return "", false }})
	root := newRootCommand(cli)
	prepareAll(cli, root)
	return root
}

// code formats values as code, separated by commas.
func code(values ...string) string {
	var out []string
	for _, v := range values {
		if v != "" && v != "[]" {
			out = append(out, "`"+v+"`")
		}
	}
	return strings.Join(out, ", ")
}

// cell escapes a text for a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }
