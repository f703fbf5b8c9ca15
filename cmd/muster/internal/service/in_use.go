package service

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const yesHelp = "do not ask for a confirmation if an app would lose a service that it uses"

// useGuard names the apps that lose an external service by a maintenance or a removal.
type useGuard struct {
	cli   *kit.CLI
	api   *client.Client
	shown []string
}

func isAboutUse(warning model.Warning) bool { return warning.Code == model.WarnServiceInUse }

// warn prints what is new about some services. A key that cannot read them gets no warning.
func (g *useGuard) warn(ctx context.Context, ids ...model.ServiceID) {
	for _, id := range ids {
		warnings, _ := g.api.ServiceWarnings(ctx, id) // the change itself reports an unknown service
		for _, warning := range warnings {
			if isAboutUse(warning) && !slices.Contains(g.shown, warning.Message) {
				g.shown = append(g.shown, warning.Message)
				g.cli.Notify("warning: %s", output.OneLine(warning.Message))
			}
		}
	}
}

// confirm warns, and asks unless yes is set. CONFLICT: the user has not agreed.
func (g *useGuard) confirm(ctx context.Context, yes bool, ids ...model.ServiceID) error {
	g.warn(ctx, ids...)
	if len(g.shown) == 0 {
		return nil
	}
	return consent.RequireYes(ctx, g.cli, yes, "Continue?")
}

// confirmMaintenance is confirm for the services of an input, or for the external services of its node.
func (g *useGuard) confirmMaintenance(ctx context.Context, yes bool, input model.SetMaintenanceInput) error {
	if input.End {
		return nil
	}
	if input.SelectsSeveral() {
		plan, _ := g.api.PlanMaintenance(ctx, input) // the change itself reports what is wrong with the input
		return g.confirm(ctx, yes, externalIDs(plan)...)
	}
	if input.NodeID == "" {
		return g.confirm(ctx, yes, input.ServiceID)
	}
	var ids []model.ServiceID
	for service, err := range g.api.AllServices(ctx, &model.ServiceFilter{NodeID: &input.NodeID}) {
		if err != nil { // the change itself reports an unknown node
			break
		}
		if service.InstanceID == "" && service.Status != model.ServiceRemoved {
			ids = append(ids, service.ID)
		}
	}
	return g.confirm(ctx, yes, ids...)
}
