package inspect

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/logs"
	"github.com/muster-cloud/muster/internal/compose/composefile"
)

const logsLong = `Print the log of an app, a service or an instance.

The log of an app has the lines of its present and previous replicas, merged by time; see
muster app logs --help. Only apps and replicas support --since, --until, --release,
--stream, --grep and --timestamps.

For a service or an instance, the node keeps at least the last 256 KiB of output. You
can read it after a stop, until the service or instance is removed. If a service and its
instance have the same name, muster logs NAME prints the log of the service, and muster
instance logs NAME prints the log of the instance.

With --follow, new output is printed until the instance or service is removed, or until
Ctrl-C. This continues across restarts and lost connections, without printing anything
twice. A message on standard error says where output is missing.

On a terminal, control characters are replaced; --raw prints them unchanged. With -o
json, each piece of output is one line of JSON; with -o yaml, one document.`

const logsExamples = `  muster logs web --since 1h --grep error
  muster logs i-7
  muster logs -f --tail 20 bakery`

// LogsCommand returns the command for an INSTANCE, a SERVICE or both.
func LogsCommand(cli *kit.CLI, of string) *cobra.Command {
	var flags logs.Flags
	what := map[string]string{
		"INSTANCE": kit.InstanceArgument, "SERVICE": kit.ServiceArgument, "APP": kit.AppArgument,
	}[of]
	if what == "" {
		what = "the id or name of an instance, a service or an app"
	}
	c := &cobra.Command{
		Use: "logs " + of, Short: "Print the log of an app, a service or an instance",
		Long: logsLong, Example: logsExamples,
		Args:        kit.ExactArgs(1, what),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			o := client.LogOptions{Follow: flags.Follow, After: flags.After}
			if c.Flags().Changed("tail") {
				o.Tail = &flags.Tail
			}
			if len(args) == 0 {
				return logs.PrintProject(c.Context(), cli, o, &flags)
			}
			return logs.Print(c.Context(), cli, logs.Source{ID: args[0], Kinds: of}, o, &flags)
		},
	}
	f := c.Flags()
	f.BoolVarP(&flags.Follow, "follow", "f", false, "continue with new output")
	f.IntVarP(&flags.Tail, "tail", "n", 0,
		"start `LINES` before the end; if unset, with the oldest output that is kept")
	f.StringVar(&flags.After, "after", "", "continue after this `POSITION`, which -o json prints in the field place")
	f.BoolVar(&flags.Raw, "raw", false, "print control characters unchanged on a terminal")
	if of != "INSTANCE" {
		flags.Declare(f)
	}
	if strings.Contains(of, "|") {
		acceptProject(cli, c, &flags)
	}
	return c
}

// acceptProject makes the argument of `muster logs` optional.
func acceptProject(cli *kit.CLI, c *cobra.Command, flags *logs.Flags) {
	kinds := strings.TrimPrefix(c.Use, "logs ")
	c.Use = "logs [" + kinds + "]"
	c.ValidArgsFunction = cli.CompleteArguments(kinds)
	c.Long += "\n\nWithout a name, it prints the log of all apps of this directory's Compose project."
	c.Flags().StringVarP(&flags.Project.Name, "project", "p", "",
		"print the log of this `PROJECT`; if unset, the project of this directory")
	needsName := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			if _, _, err := flags.Project.Identify(cli); !errors.Is(err, composefile.ErrNoFile) {
				return err
			}
		}
		return needsName(c, args)
	}
}
