package alert

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const everything = "everything"

const silenceLong = `Hold back messages about new problems of an app, service, job, project or node, or those for
one target. Without a name, hold back all. A problem that outlasts the silence is sent
then. All-clears and heartbeats continue.`

const silenceExample = `  muster alert silence shop/web --for 2h --reason 'new database'
  muster alert silence shop/web --end`

func silenceCommand(cli *kit.CLI) *cobra.Command {
	var duration time.Duration
	var reason string
	var end bool
	var labels map[string]string
	c := &cobra.Command{
		Use:         "silence [NAME]",
		Short:       "Hold back alerts for some time",
		Long:        silenceLong,
		Example:     silenceExample,
		Args:        cobra.ArbitraryArgs,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.SilenceAlertsInput{Subject: strings.Join(args, ""), Labels: labels, Duration: duration, Reason: reason}
			switch {
			case len(args) > 1 || slices.Contains(args, ""):
				return exit.UsageError("%s takes one name, or none for everything; the time goes after --for",
					c.CommandPath())
			case end && c.Flags().Changed("for"):
				return exit.UsageError("use either --for or --end")
			case end:
				in.Duration = 0
			}
			return setSilence(c.Context(), cli, in)
		},
	}
	c.Flags().DurationVar(&duration, "for", time.Hour, "length of the silence, up to 720h")
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` that muster alert list shows")
	c.Flags().StringToStringVar(&labels, "label", nil, "silence only what has the label `KEY=VALUE`; may be repeated")
	c.Flags().BoolVar(&end, "end", false, "end the silence")
	return c
}

func setSilence(ctx context.Context, cli *kit.CLI, in model.SilenceAlertsInput) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	s, err := api.SilenceAlerts(ctx, in)
	if err != nil {
		return withFlagName(err)
	}
	outcome := "lasts until " + output.FormatTime(s.Until)
	if in.Duration == 0 {
		outcome = "has ended"
	}
	return cli.PrintResult(s, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, "the silence of", output.OneLine(describeSilenced(s)), outcome)
	})
}
