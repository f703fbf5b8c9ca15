package alert

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const maxLineBytes = 8 << 10

const addLong = `Add a target. It gets one message for each cause of problems, and one when that is over.
This needs an ADMIN key. No command shows the URL again; - reads it from standard input.

  https://HOST/PATH                  signed JSON; also http
  smtp://USER:PASSWORD@HOST:587?from=ADDRESS&to=ADDRESS     also smtps
  slack://hook:T000-B000-TOKEN@webhook
  discord://TOKEN@WEBHOOK_ID
  telegram://BOT_TOKEN@telegram?chats=CHAT_ID
  ntfy://HOST/TOPIC

Further schemes are googlechat, gotify, matrix, mattermost and pushover.
For Teams, paste the URL of the workflow.`

const addExample = `  muster alert add phone ntfy://ntfy.example.org/cluster
  muster alert add mail - < url.txt
  muster alert add shop-team ntfy://ntfy.example.org/shop --project shop
  muster alert add monitor https://monitor.example.org/ping/4f1c --heartbeat 1m`

// Command returns `muster alert`.
func Command(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("alert", "Messages about problems, by mail, chat or HTTP",
		addCommand(cli), listCommand(cli), testCommand(cli), silenceCommand(cli), removeCommand(cli))
	cli.SetCompletionIn(c, "TARGET", completeTargets)
	return c
}

func addCommand(cli *kit.CLI) *cobra.Command {
	var after, heartbeat time.Duration
	var replace bool
	var project string
	var labels map[string]string
	c := &cobra.Command{
		Use:         "add NAME URL",
		Short:       "Add a target for alerts or heartbeats",
		Long:        addLong,
		Example:     addExample,
		Args:        kit.ExactArgs(2, "a name and a URL"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.AddAlertTargetInput{Name: args[0], URL: args[1], Replace: replace, Labels: labels}
			if c.Flags().Changed("project") {
				in.Project = &project
			}
			if c.Flags().Changed("after") {
				in.After = new(after)
			}
			if c.Flags().Changed("heartbeat") {
				in.HeartbeatEvery = new(heartbeat)
			}
			return addTarget(c.Context(), cli, in)
		},
	}
	c.Flags().DurationVar(&after, "after", model.DefaultAlertAfter, "time for which a problem must last")
	c.Flags().DurationVar(&heartbeat, "heartbeat", 0, "request the URL at this interval, and send it no alerts")
	c.Flags().StringVar(&project, "project", "", "send only the alerts that concern this `PROJECT`; '': all")
	c.Flags().StringToStringVar(&labels, "label", nil,
		"send only the alerts that concern something with the label `KEY=VALUE`; may be repeated")
	c.Flags().BoolVar(&replace, "replace", false, "change the target of that name, and keep its waiting messages")
	return c
}

func addTarget(ctx context.Context, cli *kit.CLI, in model.AddAlertTargetInput) error {
	if strings.Contains(in.Name, "://") {
		return exit.UsageError("the name comes first: muster alert add NAME URL")
	}
	if in.URL == "-" {
		line, err := textfile.FirstLine(cli.Std.In, maxLineBytes)
		if err != nil {
			return exit.UsageError("read the URL from standard input: %w", err)
		}
		in.URL = strings.TrimSpace(line)
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	added, err := api.AddAlertTarget(ctx, in)
	if err != nil {
		return withFlagName(err)
	}
	if e, err := api.Encryption(ctx); err == nil && e.Status == model.EncryptionSecretsOnly {
		cli.Notify("warning: the database has this URL in plain text until you run muster encryption enable")
	}
	return cli.PrintResult(added, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "the target %s gets %s; try it with muster alert test %[1]s\n",
			in.Name, purposeText(added.Target))
		if added.SigningKey != "" {
			_, _ = fmt.Fprintln(w, "its signing key, which is not shown again:", output.OneLine(added.SigningKey))
		}
	})
}

// withFlagName replaces the field in a validation error by its flag.
func withFlagName(err error) error {
	flags := map[string]string{"after": "--after", "heartbeatEvery": "--heartbeat", "duration": "--for"}
	if e, ok := errors.AsType[*model.Error](err); ok && flags[e.Field] != "" {
		return exit.UsageError("%s: %s", flags[e.Field], strings.TrimPrefix(e.Message, e.Field+": "))
	}
	return err
}

func testCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "test TARGET",
		Short:       "Send a test message, and wait for the answer",
		Args:        kit.ExactArgs(1, "the name of a target"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			problem, err := api.TestAlertTarget(c.Context(), args[0])
			if err != nil {
				return err
			}
			if problem != "" {
				return fmt.Errorf("the target %s has not accepted the test: %s", args[0], problem)
			}
			return cli.PrintResult(map[string]any{"name": args[0], "accepted": true}, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, "the target", args[0], "has accepted the test")
			})
		}),
	}
}

func removeCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "remove TARGET",
		Short:       "Remove a target and the messages that wait for it",
		Args:        kit.ExactArgs(1, "the name of a target"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			discarded, err := api.RemoveAlertTarget(c.Context(), args[0])
			if err != nil {
				return err
			}
			text := "the target " + args[0] + " was removed"
			if discarded > 0 {
				text += " with " + output.FormatCount(discarded, "waiting message")
			}
			return cli.PrintResult(map[string]any{"name": args[0], "discarded": discarded}, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, text)
			})
		}),
	}
}

func completeTargets(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	list := func(api *client.Client, ctx context.Context) ([]*model.AlertTarget, error) {
		alerting, err := api.Alerting(ctx)
		if err != nil {
			return nil, err
		}
		return alerting.Targets, nil
	}
	return kit.CompleteList(ctx, cli, prefix, list, func(t *model.AlertTarget) cobra.Completion { return t.Name })
}
