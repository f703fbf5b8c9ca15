package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const backupPruneLong = `Delete the backups that never expire: those of removed volumes, and those of the servers
from which this one was recovered or restored. The command lists them, and asks. With names,
it deletes only the backups of these volumes.

It keeps what an undo point needs, the backups of a server that may still run, and a volume's
inherited backups until one of its own has passed a test restore.`

// backupPruning is a run of `muster backup prune`.
type backupPruning struct {
	cli       *kit.CLI
	yes, plan bool
}

func backupPruneCommand(cli *kit.CLI) *cobra.Command {
	p := &backupPruning{cli: cli}
	c := &cobra.Command{
		Use:         "prune [VOLUME...]",
		Short:       "Delete the backups of removed volumes and previous servers",
		Long:        backupPruneLong,
		Example:     "  muster backup prune\n  muster backup prune shop.old-data --yes",
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return p.run(c.Context(), args) },
	}
	c.Flags().BoolVarP(&p.yes, "yes", "y", false, "don't ask")
	c.Flags().BoolVar(&p.plan, "plan", false, "only list them")
	return c
}

func (p *backupPruning) run(ctx context.Context, names []string) error {
	api, err := p.cli.Connect()
	if err != nil {
		return err
	}
	found, err := api.PruneBackups(ctx, model.PruneBackupsInput{Plan: true})
	if err != nil {
		return err
	}
	if found, err = leftoversOf(found, names); err != nil {
		return err
	}
	if p.plan || len(found) == 0 {
		return p.cli.PrintResult(found, func(w io.Writer) { printLeftovers(w, found) })
	}
	printLeftovers(p.cli.Std.Err, found)
	free := slices.DeleteFunc(found, func(o model.LeftoverBackups) bool { return o.KeptBecause != "" })
	if len(free) == 0 {
		return model.Errorf(model.Conflict, "nothing was deleted, because all of these have to stay")
	}
	if err := p.confirm(ctx, free); err != nil {
		return err
	}
	return p.deleteBackups(ctx, api, free)
}

// leftoversOf returns those of some volumes, or all without names.
func leftoversOf(all []model.LeftoverBackups, names []string) ([]model.LeftoverBackups, error) {
	for _, name := range names {
		if name == "" || !slices.ContainsFunc(all, func(o model.LeftoverBackups) bool { return o.Volume == name }) {
			return nil, model.Errorf(model.NotFound, "the destination has no leftover backups of %s: "+
				"see muster backup prune --plan", output.Quote(name))
		}
	}
	isOthers := func(o model.LeftoverBackups) bool { return len(names) > 0 && !slices.Contains(names, o.Volume) }
	return slices.DeleteFunc(all, isOthers), nil
}

func (p *backupPruning) confirm(ctx context.Context, free []model.LeftoverBackups) error {
	if p.yes {
		return nil
	}
	return consent.Require(ctx, p.cli, "Delete "+sizeOfLeftovers(free)+" of backups for good?",
		model.Errorf(model.Conflict, "nothing was deleted: add --yes to delete these backups for good"))
}

func (p *backupPruning) deleteBackups(ctx context.Context, api *client.Client, free []model.LeftoverBackups) error {
	var in model.PruneBackupsInput
	for _, o := range free {
		in.IDs = append(in.IDs, o.ID)
	}
	deleted, err := api.PruneBackups(ctx, in)
	if model.CodeOf(err) == model.Unavailable {
		p.cli.Notify("The deletion may continue on the server: see muster backup prune --plan.")
	}
	if err != nil {
		return err
	}
	return p.cli.PrintResult(deleted, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "deleted %s of backups\n", sizeOfLeftovers(deleted))
	})
}

func sizeOfLeftovers(all []model.LeftoverBackups) string {
	var total int64
	for _, o := range all {
		total += o.Size
	}
	return phrase.Size(total)
}

func printLeftovers(w io.Writer, all []model.LeftoverBackups) {
	if len(all) == 0 {
		_, _ = fmt.Fprintln(w, "the destination has no backups of removed volumes or previous servers")
		return
	}
	t := &output.Table{Whole: []int{0, 3}}
	t.AddRow("BACKUPS OF", "MADE BY", "SIZE", "STAY BECAUSE")
	for _, o := range all {
		by := "this server"
		if o.Former {
			by = "the previous server " + o.Line
		}
		t.AddRow(cmp.Or(o.Volume, "the server, its images and files"), by, phrase.Size(o.Size), o.KeptBecause)
	}
	t.Print(w)
}
