package service

import (
	"context"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// completeServices suggests the services that the command accepts.
func completeServices(
	ctx context.Context, cli *kit.CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	filter := &model.ServiceFilter{}
	switch c.Name() {
	case "start":
		filter.Status = []model.ServiceStatus{model.ServiceStopped, model.ServiceFailed}
	case "stop":
		filter.Status = []model.ServiceStatus{
			model.ServicePending, model.ServiceDeploying, model.ServiceRunning,
			model.ServiceRestarting,
		}
	case "remove":
		filter.Status = slices.DeleteFunc(model.ServiceStatuses(), func(s model.ServiceStatus) bool {
			return s == model.ServiceRemoving || s == model.ServiceRemoved
		})
	}
	var names kit.SuggestedNames
	ids, directive := kit.CompleteObjects(ctx, cli, prefix,
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.Service, error] {
			return api.AllServiceSummaries(ctx, filter)
		}, func(s *client.Service) cobra.Completion {
			if s.Status != model.ServiceRemoving {
				names.Add(s.Name, string(s.ID))
			}
			return cobra.CompletionWithDesc(string(s.ID),
				output.OneLine(s.Name+", "+describe.ServiceState(s)+" "+placeOf(s)))
		})
	return names.AppendTo(ids), directive
}

func placeOf(s *client.Service) string {
	if s.Address != "" {
		return "at " + s.Address
	}
	return "in " + string(s.InstanceID)
}
