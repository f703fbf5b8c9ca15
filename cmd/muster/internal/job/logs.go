package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const logsLong = `Print the log of all attempts of a run. The node of a run keeps that like the log of
an app: for 7 days, unless its agent has other limits.`

func logsCommand(cli *kit.CLI) *cobra.Command {
	var number, tail int
	var o client.LogOptions
	p := &logPrinter{CLI: cli}
	command := &cobra.Command{
		Use:         "logs JOB",
		Short:       "Print the log of a job's newest run, or of another",
		Long:        logsLong,
		Example:     "  muster job logs shop/cleanup\n  muster job logs shop/cleanup --run 12 --tail 20",
		Args:        kit.ExactArgs(1, jobArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) (err error) {
			if c.Flags().Changed("tail") {
				o.Tail = &tail
			}
			if !c.Flags().Changed("run") {
				if number, err = newestRun(c.Context(), api, args[0], o.Follow); err != nil {
					return err
				}
			}
			if cli.Format != output.AsTable {
				if p.job, err = api.Job(c.Context(), args[0]); err != nil {
					return err
				}
			}
			if err = api.JobLogs(c.Context(), args[0], number, o, p.print); err == nil && p.lines == 0 {
				cli.Notify("no node has output of run %d; see muster job history %s", number, args[0])
			}
			return err
		}),
	}
	f := command.Flags()
	f.IntVar(&number, "run", 0, "`NUMBER` of the run; if unset, the newest that has started")
	f.IntVarP(&tail, "tail", "n", 0, "`NUMBER` of lines before the end; if unset, all")
	f.BoolVarP(&o.Follow, "follow", "f", false, "print new lines until the run has finished")
	f.BoolVarP(&p.timestamps, "timestamps", "t", false, "begin each line with its time")
	return command
}

// newestRun returns the newest run that has started. To follow, it prefers a waiting run to an ended run.
func newestRun(ctx context.Context, api *client.Client, name string, follow bool) (int, error) {
	runs, err := api.JobRuns(ctx, name)
	if err != nil {
		return 0, err
	}
	k := slices.IndexFunc(runs, func(run model.JobRun) bool { return run.Attempts > 0 })
	if follow && len(runs) > 0 && runs[0].EndedAt == nil && (k < 0 || runs[k].EndedAt != nil) {
		k = 0
	}
	if k < 0 {
		return 0, model.Errorf(model.NotFound, "no run of %s has started: see muster job history %[1]s", name)
	}
	return runs[k].Number, nil
}

// logPrinter prints the lines of one run.
type logPrinter struct {
	*kit.CLI
	job        *model.Job // nil unless records are printed
	timestamps bool
	lines      int
	service    model.ServiceID // of the last line
}

func (p *logPrinter) print(piece model.AppLogPiece) error {
	for _, note := range piece.Notes {
		p.Notify("%s", output.OneLine(note))
	}
	for _, line := range piece.Lines {
		if p.lines > 0 && line.Service != p.service {
			p.Notify("another attempt, on %s", line.Node)
		}
		p.lines++
		p.service = line.Service
		if err := p.printLine(line); err != nil {
			return err
		}
	}
	return nil
}

func (p *logPrinter) printLine(line model.LogLine) error {
	if p.Format != output.AsTable {
		return p.PrintRecord(struct {
			Project string `json:"project"`
			Job     string `json:"job"`
			model.LogLine
		}{cmp.Or(p.job.Project, model.DefaultProject), p.job.Name, line})
	}
	text := output.ReplaceControls(strings.TrimSuffix(line.Text, "\r"), "\t")
	if p.timestamps {
		text = line.Time.UTC().Format("2006-01-02T15:04:05.000Z ") + text
	}
	_, err := fmt.Fprintln(p.Std.Out, text)
	return err
}
