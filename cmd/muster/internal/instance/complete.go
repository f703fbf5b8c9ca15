package instance

import (
	"context"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// completeInstances suggests the instances that the command accepts.
func completeInstances(
	ctx context.Context, cli *kit.CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	filter := &model.InstanceFilter{}
	switch c.Name() {
	case "start":
		filter.Status = []model.InstanceStatus{model.Stopped, model.Failed}
	case "stop":
		filter.Status = []model.InstanceStatus{model.Pending, model.Provisioning, model.Running}
	case "adopt":
		filter.Status = []model.InstanceStatus{model.Unknown}
	case "deploy", "register", "exec":
		filter.Status = []model.InstanceStatus{model.Running}
	case "terminate":
		filter.Status = slices.DeleteFunc(model.InstanceStatuses(), func(s model.InstanceStatus) bool {
			return s == model.Terminating || s == model.Terminated
		})
	}
	var names kit.SuggestedNames
	ids, directive := kit.CompleteObjects(ctx, cli, prefix,
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.Instance, error] {
			return api.AllInstances(ctx, filter)
		}, func(i *client.Instance) cobra.Completion {
			what := string(i.Status)
			if i.Name != string(i.ID) {
				what = i.Name + ", " + what
			}
			if node := output.NodeOf(i); node != "" {
				what += " on " + node
			}
			if i.Status != model.Terminated && i.Status != model.Terminating {
				names.Add(i.Name, string(i.ID))
			}
			return cobra.CompletionWithDesc(string(i.ID), output.OneLine(what))
		})
	return names.AppendTo(ids), directive
}
