package instance

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// withMountWarnings makes a start warn of mounts that are missing, may be outdated, or belong to another instance.
func withMountWarnings(cli *kit.CLI, yes bool, start verbCall) verbCall {
	return func(api *client.Client, ctx context.Context, id model.InstanceID) (*client.Instance, error) {
		if err := confirmUnknownMounts(ctx, cli, api, id, yes); err != nil {
			return nil, err
		}
		instance, err := start(api, ctx, id)
		if err != nil {
			return nil, err
		}
		warnings, _ := api.InstanceWarnings(ctx, instance.ID) // the start has succeeded in any case
		for _, warning := range warnings {
			if warning.Code == model.WarnVolumeLeftBehind || warning.Code == model.WarnVolumeShared {
				consent.PrintWarnings(cli, []model.Warning{warning})
			}
		}
		return instance, nil
	}
}

// confirmUnknownMounts warns if a restored server could not verify the mounts, and asks.
func confirmUnknownMounts(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID, yes bool) error {
	instance, _ := api.Instance(ctx, id) // the start reports its errors
	if instance == nil || instance.ReasonCode != model.BecauseMountsUnknown {
		return nil
	}
	var mounts []string
	for _, mount := range instance.Volumes {
		mounts = append(mounts, mount.FlagValue())
	}
	cli.Notify("warning: %s has the mounts of the server's backup, which may be outdated: %s. Compare them with "+
		"muster volume list, and correct them with muster instance update %[1]s",
		instance.Name, output.OneLine(strings.Join(mounts, ", ")))
	return consent.RequireYes(ctx, cli, yes, "Start it with these mounts?")
}
