package consent

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// PrintWarnings prints warnings on standard error. Those that describe the usual course get one line.
func PrintWarnings(cli *kit.CLI, warnings []model.Warning) {
	for _, w := range warnings {
		if w.Code == model.WarnHostDeferred || w.Code == model.WarnRepeatedWork {
			cli.Notify("note: %s", output.OneLine(w.Message))
			continue
		}
		cli.PrintWarning(w)
	}
}

// WithoutRoutineWarnings drops the warnings that every new app gets. Plans, -o json and muster why still show them.
func WithoutRoutineWarnings(all []model.Warning) []model.Warning {
	return slices.DeleteFunc(slices.Clone(all), func(w model.Warning) bool { return w.Code == model.WarnFeedPrivate })
}

// PrintInstanceWarnings prints the warnings about the volumes and the domains of an instance, after a change.
func PrintInstanceWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) {
	warnings, _ := api.InstanceWarnings(ctx, id) // the change has succeeded in any case
	PrintWarnings(cli, warnings)
}

// DeferredWarnings returns those warnings of a deployment which say that the change of a domain waits for its rollouts.
func DeferredWarnings(all []model.Warning) []model.Warning {
	return slices.DeleteFunc(slices.Clone(all), func(w model.Warning) bool { return w.Code != model.WarnHostDeferred })
}
