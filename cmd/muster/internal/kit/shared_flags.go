package kit

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
)

// SharedFlags returns the flags of the root command that have an effect in c or in a command below it. Every command
// accepts the others too, so that a script can pass the same flags to all.
func SharedFlags(c *cobra.Command) *pflag.FlagSet {
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	shared.AddFlagSet(c.PersistentFlags())
	for below := range WalkCommands(c) {
		if below.HasSubCommands() || !below.Runnable() || below != c && !IsGroup(c) {
			continue
		}
		below.InheritedFlags().VisitAll(func(f *pflag.Flag) {
			if shared.Lookup(f.Name) == nil && usesShared(below, f.Name) {
				shared.AddFlag(f)
			}
		})
	}
	return shared
}

// Annotations that list shared flags.
const (
	usesOnlyKey = "muster_uses_only"
	ignoresKey  = "muster_ignores"
)

// UsesOnly returns the annotations of a command in which only these flags of the root command have an effect.
func UsesOnly(flags ...string) map[string]string {
	return map[string]string{usesOnlyKey: strings.Join(flags, " ")}
}

// Ignores returns the annotations of a command in which these flags of the root command have no effect.
func Ignores(flags ...string) map[string]string {
	return map[string]string{ignoresKey: strings.Join(flags, " ")}
}

// usesShared reports whether a flag of the root command has an effect in c. A command without annotations calls a
// server and prints a coloured status. TestFlags_HaveAnEffect compares the annotations with the code.
func usesShared(c *cobra.Command, flag string) bool {
	if c.Name() == "help" { // added by cobra
		return false
	}
	if flag == "acknowledge" && onlyReads(c) {
		return false
	}
	if only, ok := c.Annotations[usesOnlyKey]; ok {
		return slices.Contains(strings.Fields(only), flag)
	}
	return !slices.Contains(strings.Fields(c.Annotations[ignoresKey]), flag)
}

// onlyReads reports whether the name of a command says that it changes nothing, and so causes no risk. This only
// shortens the help: such a command accepts --acknowledge too.
func onlyReads(c *cobra.Command) bool {
	const names = `list ls ps show history logs top watch why health status query audit whoami uptime render prometheus
		jobs logins nodes images config port`
	return slices.Contains(strings.Fields(names), c.Name())
}

// DeclareSharedFlags declares the flags that every command accepts.
func (cli *CLI) DeclareSharedFlags(f *pflag.FlagSet) {
	f.StringVar(&cli.Server, "server", client.DefaultURL, "`URL` of the server")
	f.StringVar(&cli.ContextName, "context", "",
		"`NAME` of the context to use, from muster context list; if unset, the current one")
	f.StringVar(&cli.keyFile, "key-file", "", "`FILE` with the access key; MUSTER_KEY can contain the key itself")
	f.StringVar(&cli.CAFile, "ca", "",
		"`FILE` with CA certificates to verify the server with; if unset, those of this machine")
	f.VarP(&cli.Format, "output", "o", "`FORMAT` of results: table, json or yaml")
	f.DurationVar(&cli.Timeout, "timeout", 30*time.Second, "maximum time for one call, including retries")
	f.BoolVar(&cli.noColor, "no-color", false, "disable colour; NO_COLOR has the same effect")
}
