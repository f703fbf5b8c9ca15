package help

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
)

// summary is the help of the root command. It fits on a screen of 80 columns and 24 lines.
const summary = `muster runs your apps in containers on your machines.
Usage:
  muster COMMAND

Commands for every day:
  init      Start a cluster on another machine with ssh, and log in to it
  up        Deploy the Compose file of this directory
  ps        List apps
  logs      Print the log of an app
  why       Explain why something is not healthy, and what to do
  exec      Run a command in a running app
  console   Print a link to the web console
  project   History, rollback, variables and copies of a project
  compose   Use the commands of docker compose
  down      Remove the apps of a project; volumes stay
  secret    Passwords and keys for apps
  volume    List, back up and restore data
  backup    Back up and recover the whole cluster
  machine   Add machines
  login     Use an existing cluster; muster context switches between several

The GraphQL API: muster playground, muster instance, muster watch.
All commands and shared flags: muster help all. Details: muster help COMMAND.
`

// Shorten makes the help of the root command a summary, and adds the topic all with its whole help.
func Shorten(cli *kit.CLI, root *cobra.Command) {
	all := &cobra.Command{Use: "all", Short: "All commands, and the flags that they share", Hidden: true}
	root.AddCommand(all)
	usual := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		switch c {
		case root:
			_, _ = fmt.Fprint(cli.Std.Out, summary)
		case all:
			_, _ = fmt.Fprintf(cli.Std.Out, "%s\n\n%s", strings.TrimSpace(root.Long), root.UsageString())
		default:
			usual(c, args)
		}
	})
}
