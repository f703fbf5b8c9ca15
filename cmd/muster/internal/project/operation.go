package project

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const operationsLong = `List the operations that are in progress: rollouts, migrations, backups, restores, moves,
undos, copies, rehearsals, drains and recoveries. Each has its step, and what it waits
for. Give an id or a project to see only those.

--wait returns when they have finished, whatever their result. --cancel stops one, and starts
the apps again that it has stopped. A rollout is cancelled by a rollback.`

const operationsExamples = `  muster operations
  muster operations shop --wait
  muster operations move:shop --cancel`

// OperationsCommand returns `muster operations`.
func OperationsCommand(cli *kit.CLI) *cobra.Command {
	var waits, cancels bool
	c := &cobra.Command{
		Use:     "operations [OPERATION|PROJECT]",
		Short:   "List the work that is in progress, wait for it, or cancel it",
		Long:    operationsLong,
		Example: operationsExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return exit.UsageError("give at most one operation or project")
			}
			selector := strings.Join(args, "")
			if cancels && !isOperationID(selector) {
				return exit.UsageError("give the id of one operation, as muster operations lists it")
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			l := operationList{cli: cli, api: api, selector: selector}
			return l.run(c.Context(), cancels, waits)
		},
	}
	cli.SetCompletion("OPERATION", completeOperations)
	c.Flags().BoolVar(&waits, "wait", false, "wait until the operations have finished")
	c.Flags().BoolVar(&cancels, "cancel", false, "cancel the operation")
	return c
}

func completeOperations(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, _ string,
) (ids []cobra.Completion, _ cobra.ShellCompDirective) {
	if api, err := cli.Connect(); err == nil {
		all, _ := api.Operations(ctx, "") // a completion reports no errors
		for _, o := range all {
			ids = append(ids, cobra.CompletionWithDesc(o.ID, output.OneLine(o.Summary)))
		}
	}
	return ids, cobra.ShellCompDirectiveNoFileComp
}

func isOperationID(text string) bool {
	if strings.Contains(text, ":") {
		return true
	}
	number, isJob := strings.CutPrefix(text, "job-")
	return isJob && number != "" && strings.Trim(number, "0123456789") == ""
}

// operationList reads the operations with an id, those of a project, or without a selector all.
type operationList struct {
	cli      *kit.CLI
	api      *client.Client
	selector string
}

func (l operationList) run(ctx context.Context, cancels, waits bool) error {
	if cancels {
		o, err := l.api.CancelOperation(ctx, l.selector)
		if err != nil {
			return err
		}
		err = l.cli.PrintResult(o, func(w io.Writer) {
			_, _ = fmt.Fprintf(w, "%s was cancelled\n", o.ID)
		})
		if err != nil || !waits {
			return err
		}
	}
	if waits {
		return l.wait(ctx)
	}
	all, err := l.read(ctx)
	if err != nil {
		return err
	}
	return l.cli.PrintResult(all, func(w io.Writer) {
		if len(all) == 0 {
			_, _ = fmt.Fprintln(w, "No operation is in progress.")
			return
		}
		printOperations(l.cli, w, all)
	})
}

func (l operationList) read(ctx context.Context) ([]model.Operation, error) {
	if !isOperationID(l.selector) {
		return l.api.Operations(ctx, l.selector)
	}
	all, err := l.api.Operations(ctx, "")
	return slices.DeleteFunc(all, func(o model.Operation) bool { return !strings.EqualFold(o.ID, l.selector) }), err
}

// wait prints each new step. It outlasts a restart of the server, as the operations do.
func (l operationList) wait(ctx context.Context) error {
	steps := map[string]string{}
	for {
		all, err := l.read(ctx)
		isOutage := len(steps) > 0 && model.CodeOf(err) == model.Unavailable
		if !isOutage && (err != nil || len(all) == 0) {
			return err
		}
		for _, o := range all {
			if step := describeStep(o); steps[o.ID] != step {
				steps[o.ID] = step
				l.cli.Notify("%s: %s", output.OneLine(o.Summary), output.OneLine(step))
			}
		}
		if !delay.Sleep(ctx, kit.AppPollInterval) {
			return ctx.Err()
		}
	}
}

func describeStep(o model.Operation) string {
	if o.WaitsFor == "" || strings.Contains(o.Step, o.WaitsFor) {
		return o.Step
	}
	return o.Step + " (" + o.WaitsFor + ")"
}

func describeProgress(p *model.OperationProgress) string {
	switch {
	case p == nil:
		return ""
	case p.Unit == model.ProgressReplicas:
		return fmt.Sprintf("%d/%d", p.Done, p.Total)
	case p.Total == 0:
		return phrase.Size(p.Done)
	}
	return phrase.Size(p.Done) + " of " + phrase.Size(p.Total)
}

func printOperations(cli *kit.CLI, w io.Writer, all []model.Operation) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("OPERATION", "KIND", "SUBJECT", "BY", "SINCE", "PROGRESS", "STEP")
	for _, o := range all {
		since := output.FormatSince(time.Now(), &o.StartedAt)
		t.AddRow(o.ID, string(o.Kind), o.Subject, o.Actor, since, describeProgress(o.Progress), describeStep(o))
	}
	t.Print(w)
}
