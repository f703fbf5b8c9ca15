package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// sharedFlags returns the flags of the root command that have an effect in c or in a command below it. Every command
// accepts the others too, so that a script can pass the same flags to all.
func sharedFlags(c *cobra.Command) *pflag.FlagSet {
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	shared.AddFlagSet(c.PersistentFlags())
	for below := range tree(c) {
		if below.HasSubCommands() || !below.Runnable() || below != c && !isGroup(c) {
			continue
		}
		path := strings.TrimPrefix(below.CommandPath(), "muster ")
		below.InheritedFlags().VisitAll(func(f *pflag.Flag) {
			if shared.Lookup(f.Name) == nil && usesShared(path, f.Name) {
				shared.AddFlag(f)
			}
		})
	}
	return shared
}

// usesShared reports whether a flag of the root command has an effect in a command. A command that is not named here
// calls a server and prints a coloured status. TestFlags_HaveAnEffect compares this table with the code.
func usesShared(command, flag string) bool {
	among := func(names ...string) bool { return slices.Contains(names, flag) }
	switch command {
	case "server", "completion", "man", "help":
		return false
	case "agent":
		return among("server", "key-file", "ca")
	case "dev":
		return among("ca", "no-color")
	case "login":
		return among("ca", "timeout", "output")
	case "logout":
		return among("context", "output")
	case "backup list", "backup restore", "backup show", "context list", "context remove", "context use",
		"image build-minimal", "server recover", "version":
		return among("output")
	case "sim":
		return !among("timeout")
	case "exec", "service check":
		return !among("output", "no-color")
	case "app logs", "image build", "image login", "image logins", "image logout", "image pull":
		return !among("no-color")
	case "backup create", "ca rotate", "ca show", "image import", "image list", "image remove", "instance label",
		"instance logs", "key create", "key rotate", "logs", "node forget", "node label", "node remove", "playground",
		"console", "server list", "server remove",
		"registration prometheus", "render", "service logs", "token create", "token list", "token revoke",
		"volume key create", "volume key import", "volume key show":
		return !among("no-color")
	}
	return true
}
