package service

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// removal has the flags of `service remove`.
type removal struct {
	selection
	project kit.ProjectFlag
	wait    kit.WaitFlags
	yes     bool
}

func serviceRemoveCommand(cli *kit.CLI) *cobra.Command {
	var r removal
	c := &cobra.Command{
		Use:   "remove SERVICE...",
		Short: "Remove a service, and its instance if that was launched for it",
		Long: "Remove a service, and its instance if that was launched for it." + selectionHelp +
			"\nFor several services, the termination of an instance is a risk too.",
		Example: "  muster service remove db\n  muster service remove --label env=staging --plan",
		Args:    r.checkArgs,
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			if len(args) == 1 && !r.plan && r.project == "" {
				return r.removeOne(c.Context(), cli, api, model.ServiceID(args[0]))
			}
			input := model.RemoveServicesInput{IDs: serviceIDs(args), Selector: r.labels, Project: string(r.project)}
			return r.removeSeveral(c.Context(), cli, api, input)
		}),
	}
	r.declare(c.Flags())
	kit.DeclareProject(c.Flags(), &r.project, "the services")
	r.wait.Declare(c.Flags())
	c.Flags().BoolVarP(&r.yes, "yes", "y", false, yesHelp)
	return c
}

func (r *removal) removeOne(ctx context.Context, cli *kit.CLI, api *client.Client, id model.ServiceID) error {
	guard := useGuard{cli: cli, api: api}
	if err := guard.confirm(ctx, r.yes, id); err != nil {
		return err
	}
	service, err := api.RemoveService(ctx, id)
	if err != nil {
		return err
	}
	return finishService(ctx, cli, api, service, newWait(r.wait, await.ServiceRemoved))
}

func (r *removal) removeSeveral(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.RemoveServicesInput,
) error {
	plan, err := api.PlanServiceRemoval(ctx, input)
	mayNotPlan := model.CodeOf(err) == model.Forbidden && !r.plan // a REGISTRAR can remove its services all the same
	if err != nil && !mayNotPlan {
		return err
	}
	if r.plan {
		return r.printPlan(cli, plan)
	}
	guard := useGuard{cli: cli, api: api}
	if err := guard.confirm(ctx, r.yes, externalIDs(plan)...); err != nil {
		return err
	}
	removed, err := api.RemoveServices(ctx, input)
	if err != nil {
		return err
	}
	r.noteIfEmpty(cli, removed)
	services := pointersTo(removed)
	var waitErr error
	if wait := newWait(r.wait, await.ServiceRemoved); wait != nil {
		waitErr = await.Services(ctx, api, services, wait, time.Now().Add(wait.Timeout))
	}
	table := func(w io.Writer) { serviceListing(cli).PrintTable(w, services...) }
	if err := cli.PrintResult(services, table); err != nil {
		return err
	}
	return waitErr
}
