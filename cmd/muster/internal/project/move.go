package project

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const moveLong = `Move the replicas and volumes of a project to a node, and wait until they run there. The
volumes are copied through the server while the apps run. Then the apps stop, the rest is
copied, and they start on the new node. The original volumes are renamed and kept.

The server carries the move out; the same command shows its progress again. If it fails or
is cancelled before the copy is complete, the apps run where they were.`

type moveFlags struct {
	to, from                   string
	plan, cancel, detach, wait bool
}

func moveCommand(cli *kit.CLI) *cobra.Command {
	var f moveFlags
	c := &cobra.Command{
		Use:   "move PROJECT",
		Short: "Move the apps of a project to another node, with their volumes",
		Long:  moveLong,
		Example: "  muster project move shop --to b --plan\n  muster project move shop --to b\n" +
			"  muster project move shop --cancel",
		Args:        kit.ExactArgs(1, "the name of a project"),
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return moveProject(c.Context(), cli, args[0], f) },
	}
	c.Flags().StringVar(&f.to, "to", "", "the new `NODE`, by id or uid")
	c.Flags().Var(flagvalue.NonEmpty(&f.from), "from", "move only what is on this `NODE`")
	c.Flags().BoolVar(&f.plan, "plan", false, "print what would move, and change nothing")
	c.Flags().BoolVar(&f.cancel, "cancel", false, "cancel the move in progress")
	c.Flags().BoolVar(&f.detach, "detach", false, "do not wait")
	c.Flags().BoolVar(&f.wait, "wait", true, "has no effect; accepted as in other commands")
	c.Flags().Lookup("wait").Hidden = true
	return c
}

func moveProject(ctx context.Context, cli *kit.CLI, name string, f moveFlags) error {
	if f.cancel && (f.plan || f.to != "" || f.from != "") {
		return exit.UsageError("--cancel cannot be combined with --to, --from or --plan")
	}
	if !f.cancel && f.to == "" {
		return exit.UsageError("name the new node with --to; see muster node list")
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var m *model.ProjectMove
	switch in := (model.MoveProjectInput{Name: name, To: f.to, From: flagvalue.NilIfEmpty(f.from)}); {
	case f.cancel:
		m, err = api.CancelProjectMove(ctx, name)
	case f.plan:
		m, err = api.PlanProjectMove(ctx, in)
	default:
		m, err = api.MoveProject(ctx, in)
	}
	if err != nil {
		return err
	}
	if !f.cancel {
		consent.PrintWarnings(cli, m.Warnings)
	}
	move := await.Move{
		Name:          m.Project,
		CancelCommand: "muster project move " + m.Project + " --cancel",
		Read:          func() (*model.ProjectMove, error) { return api.ProjectMove(ctx, name) },
		IsCancelled:   f.cancel,
	}
	return move.Finish(ctx, cli, m, !f.plan && !f.detach && f.wait)
}
