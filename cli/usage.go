package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// printUsage prints the usage of a command: its syntax, subcommands, examples and flags.
func (a *app) printUsage(c *cobra.Command) error {
	w, most := c.OutOrStderr(), 0 // can be a buffer for standard output
	if isTerminal(a.std.Out) {
		most = columnsOf(a.std.Out)
	}
	_, _ = fmt.Fprintf(w, "Usage:\n  %s\n", usageLine(c))
	section(w, "Commands", describeCommands(c, "", (*cobra.Command).IsAvailableCommand, most))
	if len(c.Aliases) > 0 {
		section(w, "Aliases", "  "+strings.Join(c.Aliases, ", "))
	}
	section(w, "Examples", c.Example)
	section(w, "Flags", describeFlags(c.LocalNonPersistentFlags(), most))
	section(w, "Flags shared with other commands", describeFlags(sharedFlags(c), most))
	section(w, "Further help",
		describeCommands(c, c.CommandPath()+" help ", (*cobra.Command).IsAdditionalHelpTopicCommand, most))
	return nil
}

// isGroup reports whether a command only has other commands. `muster server` also runs by itself.
func isGroup(c *cobra.Command) bool {
	return c.HasAvailableSubCommands() && c.CommandPath() != "muster server"
}

// usageLine returns the syntax of a command.
func usageLine(c *cobra.Command) string {
	switch {
	case c.HasAvailableSubCommands() && !isGroup(c):
		return c.UseLine() + "\n  " + c.CommandPath() + " COMMAND"
	case c.HasAvailableSubCommands():
		return c.CommandPath() + " COMMAND"
	}
	return c.UseLine()
}

// suggestions returns commands similar to word: subcommands of c or, for the root command, also deeper ones.
func suggestions(c *cobra.Command, word string) []string {
	c.SuggestionsMinimumDistance = max(min(len(word)/2, 2), 1) // short words are similar to everything
	similar := c.SuggestionsFor(word)
	if len(similar) > 0 || c.HasParent() {
		slices.Sort(similar)
		return slices.Compact(similar) // removes duplicates
	}
	const most = 4
	var exact, others []string
	for _, group := range c.Commands() {
		for _, sub := range group.Commands() {
			switch {
			case sub.Name() == word:
				exact = append(exact, sub.CommandPath())
			case slices.Contains(sub.SuggestFor, word):
				others = append(others, sub.CommandPath())
			}
		}
	}
	all := append(exact, others...)
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return all[:min(len(all), most)]
}

// rank orders suggestions by how likely the object is meant.
func rank(path string) int {
	likely := []string{"muster cluster", "muster instance", "muster service", "muster node"}
	at := slices.IndexFunc(likely, func(group string) bool { return strings.HasPrefix(path, group+" ") })
	if at < 0 {
		return len(likely)
	}
	return at
}

// suggest maps words of other programs to muster's commands.
func suggest(root *cobra.Command) {
	others := map[string][]string{
		"list": {"ls", "get", "ps"}, "show": {"describe", "inspect", "get", "status"},
		"query":  {"list", "ls", "show", "get"},
		"launch": {"run", "create"}, "terminate": {"rm", "delete", "kill", "destroy"}, "remove": {"rm", "delete"},
		"health": {"status"}, "completion": {"completions"},
	}
	for c := range tree(root) {
		c.SuggestFor = others[c.Name()]
	}
}

func section(w io.Writer, title, text string) {
	if text != "" {
		_, _ = fmt.Fprintf(w, "\n%s:\n%s\n", title, text)
	}
}

// describeCommands lists the wanted subcommands of c, each with a prefix.
func describeCommands(c *cobra.Command, prefix string, wanted func(*cobra.Command) bool, most int) string {
	var names, texts []string
	for _, sub := range c.Commands() {
		if wanted(sub) {
			names = append(names, prefix+sub.Name())
			texts = append(texts, sub.Short)
		}
	}
	return columns(names, texts, most)
}
