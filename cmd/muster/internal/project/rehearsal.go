package project

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const rehearsalLong = `Show what a rehearsal has checked, and its result. The default is the newest one of the
project; an id such as shop.3 selects another. If it is in progress, wait for its result.

muster up --rehearse and muster project follow begin rehearsals.`

type rehearsalFlags struct{ list, log, cancel bool }

func rehearsalCommand(cli *kit.CLI) *cobra.Command {
	var f rehearsalFlags
	c := &cobra.Command{
		Use:   "rehearsal PROJECT[.NUMBER]",
		Short: "Show or cancel the rehearsal of an update",
		Long:  rehearsalLong,
		Example: "  muster project rehearsal shop\n  muster project rehearsal shop.3 --log\n" +
			"  muster project rehearsal shop --cancel",
		Args:        kit.ExactArgs(1, "the name of a project, or the id of a rehearsal"),
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return showRehearsal(c.Context(), cli, args[0], f) },
	}
	c.Flags().BoolVar(&f.list, "list", false, "list the last ten rehearsals")
	c.Flags().BoolVar(&f.log, "log", false, "print the end of the logs of the copy's apps")
	c.Flags().BoolVar(&f.cancel, "cancel", false, "cancel the rehearsal, without an update")
	return c
}

func showRehearsal(ctx context.Context, cli *kit.CLI, id string, f rehearsalFlags) error {
	if f.list && f.log || f.cancel && (f.list || f.log) {
		return exit.UsageError("give only one of --list, --log and --cancel")
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	name, _, numbered := strings.Cut(id, ".")
	all, err := api.Rehearsals(ctx, name)
	if err != nil {
		return err
	}
	if f.list {
		return cli.PrintResult(all, func(w io.Writer) { listRehearsals(w, all) })
	}
	k := slices.IndexFunc(all, func(o model.Rehearsal) bool { return !numbered || strings.EqualFold(o.ID, id) })
	if k < 0 {
		return model.Errorf(model.NotFound, "there is no rehearsal %q: begin one with muster up --rehearse", id)
	}
	o := &all[k]
	if f.cancel {
		if o, err = api.CancelRehearsal(ctx, o.ID); err != nil {
			return err
		}
	}
	if o, err = await.Rehearsal(ctx, cli, api, o); err != nil {
		return err
	}
	if !f.log {
		return cli.PrintResult(o, func(w io.Writer) {
			describe.PrintRehearsalChecks(w, o)
			describe.PrintRehearsalReport(w, o)
			_, _ = fmt.Fprintln(w, describe.RehearsalResult(o))
		})
	}
	log, err := api.RehearsalLog(ctx, o.ID)
	if err != nil {
		return err
	}
	return cli.PrintResult(map[string]string{"id": o.ID, "log": log}, func(w io.Writer) {
		for line := range strings.Lines(log) {
			_, _ = fmt.Fprintln(w, output.OneLine(strings.TrimSuffix(line, "\n")))
		}
	})
}

func listRehearsals(w io.Writer, all []model.Rehearsal) {
	t := &output.Table{Whole: []int{0, 1}}
	t.AddRow("ID", "RESULT", "BEGAN", "BY", "VERSION", "REASON")
	for _, o := range all {
		version := ""
		if o.Version > 0 {
			version = fmt.Sprint(o.Version)
		}
		began := o.CreatedAt.Local().Format(time.DateTime)
		t.AddRow(o.ID, describe.RehearsalResultWords(&o), began, o.Actor, version, cmp.Or(o.NotApplied, o.StatusReason))
	}
	t.Print(w)
}
