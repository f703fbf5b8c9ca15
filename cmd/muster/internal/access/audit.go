package access

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const auditLong = `List attempts to change something, newest first: who, what, when, from which address,
and the outcome. Refused attempts are included; many similar ones are counted in one
row. Reports that agents send about their nodes are not in the audit log.`

const auditExamples = `  muster audit --refused --since 24h
  muster audit --key k-3 -o json`

type auditFlags struct {
	key, action, target string
	refused, done       bool
	since               time.Duration
	most                int
}

// AuditCommand returns `muster audit`.
func AuditCommand(cli *kit.CLI) *cobra.Command {
	var flags auditFlags
	c := &cobra.Command{
		Use:     "audit",
		Short:   "List changes and refused attempts, with who made them",
		Long:    auditLong,
		Example: auditExamples,
		Args:    kit.ExactArgs(0, "no arguments"),
		RunE:    func(c *cobra.Command, _ []string) error { return listAuditRecords(c.Context(), cli, flags) },
	}
	f := c.Flags()
	f.StringVar(&flags.key, "key", "", "only entries of this access `KEY`, by id or name")
	f.StringVar(&flags.action, "action", "", "only this `ACTION`, such as launchInstance")
	f.StringVar(&flags.target, "target", "", "only entries about this `TARGET`, such as i-7")
	f.BoolVar(&flags.refused, "refused", false, "only refused attempts")
	f.BoolVar(&flags.done, "done", false, "only successful changes")
	f.DurationVar(&flags.since, "since", 0, "only entries of this last period")
	f.IntVar(&flags.most, "limit", 100, "maximum number of entries; 0: all that are retained")
	return c
}

// filter returns the flags as a filter of the API.
func (f auditFlags) filter() (*model.AuditFilter, error) {
	if f.refused && f.done {
		return nil, exit.UsageError(
			"--refused and --done exclude each other; remove one of them, or both to see everything")
	}
	if f.most < 0 || f.since < 0 {
		return nil, exit.UsageError("--limit and --since cannot be negative")
	}
	out := &model.AuditFilter{
		Key:    flagvalue.NilIfEmpty(f.key),
		Action: flagvalue.NilIfEmpty(f.action),
		Target: flagvalue.NilIfEmpty(f.target),
	}
	if f.refused || f.done {
		out.Refused = &f.refused
	}
	if f.since > 0 {
		at := time.Now().Add(-f.since)
		out.Since = &at
	}
	return out, nil
}

func listAuditRecords(ctx context.Context, cli *kit.CLI, flags auditFlags) error {
	filter, err := flags.filter()
	if err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	entries := []*client.AuditEntry{}
	for e, err := range api.AllAudit(ctx, filter) {
		if err != nil {
			return err
		}
		if entries = append(entries, e); len(entries) == flags.most {
			break
		}
	}
	return cli.PrintResult(entries, func(w io.Writer) { printAudit(cli, w, entries) })
}

func printAudit(cli *kit.CLI, w io.Writer, entries []*client.AuditEntry) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0}}
	t.AddRow("AT", "WHO", "FROM", "ACTION", "TARGET", "OUTCOME", "REASON")
	for _, e := range entries {
		who := e.Name
		if e.Key != "" {
			who = fmt.Sprintf("%s (%s)", e.Name, e.Key)
		}
		outcome := e.Outcome
		if e.Count > 1 {
			outcome += " (" + strconv.Itoa(e.Count) + " times)"
		}
		t.AddRow(e.At.Format(time.RFC3339), who, e.Addr, e.Action, e.Target, outcome, e.Reason)
	}
	t.Print(w)
}
