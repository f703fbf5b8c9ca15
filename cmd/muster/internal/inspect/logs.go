package inspect

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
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

type logsFlags struct {
	lineFlags
	follow, raw bool
	tail        int
	after       string
	project     projectdir.Flags
	divert      func([]appLine) error // takes the lines of an app instead of standard output
}

// LogsCommand returns the command for an INSTANCE, a SERVICE or both.
func LogsCommand(cli *kit.CLI, of string) *cobra.Command {
	var flags logsFlags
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
			o := client.LogOptions{Follow: flags.follow, After: flags.after}
			if c.Flags().Changed("tail") {
				o.Tail = &flags.tail
			}
			if len(args) == 0 {
				return printProjectLogs(c.Context(), cli, o, &flags)
			}
			return printLogs(c.Context(), cli, logOf{args[0], of}, o, &flags)
		},
	}
	f := c.Flags()
	f.BoolVarP(&flags.follow, "follow", "f", false, "continue with new output")
	f.IntVarP(&flags.tail, "tail", "n", 0,
		"start `LINES` before the end; if unset, with the oldest output that is kept")
	f.StringVar(&flags.after, "after", "", "continue after this `POSITION`, which -o json prints in the field place")
	f.BoolVar(&flags.raw, "raw", false, "print control characters unchanged on a terminal")
	if of != "INSTANCE" {
		flags.declare(f)
	}
	if strings.Contains(of, "|") {
		acceptProject(cli, c, &flags)
	}
	return c
}

// logOf identifies a log.
type logOf struct {
	id    string // or a name
	kinds string // placeholder of the argument, such as SERVICE
}

// printLogs prints a log until its end, or until ctx ends.
func printLogs(ctx context.Context, cli *kit.CLI, of logOf, o client.LogOptions, flags *logsFlags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if of.id, err = logIDInProject(ctx, cli, api, of, flags.project); err != nil {
		return err
	}
	if naming.IsAppID(of.id) || flags.lineFlags != (lineFlags{}) {
		return printAppLogs(ctx, cli, api, of.id, o, flags)
	}
	lost := false
	if o.Follow {
		o.OnDisconnect = func(err error, _ time.Duration) {
			if !lost {
				cli.Notify("%s; reconnecting", cli.DescribeDisconnect(err))
			}
			lost = true
		}
	}
	raw := flags.raw || !output.IsTerminal(cli.Std.Out)
	generation, dropped, said := int64(0), int64(0), time.Time{}
	err = readLogs(ctx, api, of, o, func(p model.LogPiece) error {
		if lost {
			cli.Notify("reconnected")
		}
		lost = false
		if generation != 0 && p.Generation != generation {
			cli.Notify("%s restarted", output.OneLine(of.id))
		}
		generation = p.Generation
		if p.Incomplete {
			cli.Notify("output of earlier runs of %s may be missing: the node no longer has it", output.OneLine(of.id))
		}
		dropped += p.Skipped
		if dropped > 0 && (p.End || time.Since(said) > time.Second) { // at most once a second
			cli.Notify("%d bytes are missing: the node no longer has them", dropped)
			dropped, said = 0, time.Now()
		}
		return printPiece(cli, p, raw)
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func readLogs(
	ctx context.Context, api *client.Client, of logOf, o client.LogOptions, each func(model.LogPiece) error,
) error {
	if naming.IsServiceID(of.id) {
		return api.ServiceLogs(ctx, model.ServiceID(of.id), o, each)
	}
	return api.InstanceLogs(ctx, model.InstanceID(of.id), o, each)
}

func printPiece(cli *kit.CLI, p model.LogPiece, raw bool) error {
	if cli.Format != output.AsTable {
		return cli.PrintRecord(p)
	}
	text := p.Text
	if !raw {
		text = output.ReplaceControls(text, "\n\t\r")
	}
	_, err := io.WriteString(cli.Std.Out, text)
	return err
}

// logID resolves the argument of a logs command for an INSTANCE, a SERVICE or both. A log is read by id, so that it
// continues with the same object after a lost connection.
func logID(ctx context.Context, api *client.Client, kinds, given string) (string, error) {
	switch {
	case kinds == "SERVICE" && !naming.IsServiceID(given):
		s, err := api.Service(ctx, model.ServiceID(given))
		if err != nil {
			return "", err
		}
		return string(s.ID), nil
	case kinds == "INSTANCE" && !naming.IsServiceID(given) && !naming.IsInstanceID(given):
		i, err := api.Instance(ctx, model.InstanceID(given))
		if err != nil {
			return "", err
		}
		return string(i.ID), nil
	case kinds == "APP":
		o, err := api.App(ctx, model.AppID(given))
		if err != nil {
			return "", err
		}
		return string(o.ID), nil
	}
	return kit.ResolveName(ctx, api, given)
}
