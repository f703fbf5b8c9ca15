package instance

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const yesUsage = "do not ask before mounting the volume of another instance; a second writer needs --acknowledge"

func isTakeover(warning model.Warning) bool { return warning.Code == model.WarnVolumeTakenOver }

// planLaunchMounts returns the warnings of a launch about the volumes of other instances.
func planLaunchMounts(ctx context.Context, api *client.Client, in model.LaunchInstanceInput) []model.Warning {
	if len(in.Volumes) == 0 || in.IfMissing {
		return nil
	}
	plan := model.PlanMountsInput{Volumes: in.Volumes, Name: in.Name, RootVolume: in.RootVolume}
	if in.Persistent && in.RootVolume == "" {
		plan.RootVolume = in.Name + ".root"
	}
	return planMounts(ctx, api, plan)
}

// planMounts asks about each volume separately, because a warning doesn't say which volume it is about.
func planMounts(ctx context.Context, api *client.Client, plan model.PlanMountsInput) (planned []model.Warning) {
	for _, mount := range plan.Volumes {
		if mount.Name == "" {
			continue
		}
		single := plan
		single.Volumes = []model.VolumeMount{mount}
		warnings, _ := api.PlanMounts(ctx, single) // the mutation reports the error
		for _, warning := range warnings {
			if warning.Code == model.WarnVolumeShared {
				warning = warning.AsRisk(mount.Name)
			}
			planned = append(planned, warning)
		}
	}
	return planned
}

// printLaunchWarnings also prints the planned takeovers, whose warnings are gone if the instance has started already.
func printLaunchWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID, planned []model.Warning) {
	warnings, _ := api.InstanceWarnings(ctx, id) // the launch has succeeded in any case
	if !slices.ContainsFunc(warnings, isTakeover) {
		for _, warning := range planned {
			if isTakeover(warning) {
				warnings = append(warnings, warning)
			}
		}
	}
	consent.PrintWarnings(cli, warnings)
}

// confirmMounts asks before an instance gets the volume of another one. The answer about a shared volume also accepts
// the risk for which the server would refuse a second writer, so that nobody is asked twice.
func confirmMounts(ctx context.Context, cli *kit.CLI, planned []model.Warning) error {
	var shared []model.Warning
	for _, warning := range planned {
		if warning.Risk != "" {
			shared = append(shared, warning)
		} else {
			cli.Notify("warning: %s", output.OneLine(warning.Message))
		}
	}
	if len(shared) < len(planned) {
		if err := consent.RequireYes(ctx, cli, false, "Take it over?"); err != nil {
			return err
		}
	}
	return cli.Consent.Confirm(ctx, shared)
}

// confirmAttachments is confirmMounts for an update.
func confirmAttachments(ctx context.Context, cli *kit.CLI, api *client.Client, in model.UpdateInstanceInput) error {
	if len(in.Volumes) == 0 {
		return nil
	}
	i, err := api.Instance(ctx, in.ID)
	if err != nil {
		return err
	}
	plan := model.PlanMountsInput{Volumes: in.Volumes, Name: i.Name, RootVolume: i.RootVolume}
	return confirmMounts(ctx, cli, planMounts(ctx, api, plan))
}

// noteNewVolumes names the attached volumes that the node of an instance does not have yet, which shows a mistyped
// name.
func noteNewVolumes(ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance, attached []model.VolumeMount) {
	if len(attached) == 0 || i.Node == nil {
		return
	}
	existing, err := kit.Collect(api.AllVolumes(ctx, new(string(i.Node.ID))))
	if err != nil {
		return // the update has succeeded all the same
	}
	var outcome client.Deployment
	for _, m := range attached {
		if m.Name != "" && !slices.ContainsFunc(existing, func(v *client.Volume) bool { return v.Name == m.Name }) {
			outcome.Volumes = append(outcome.Volumes, model.PlannedVolume{Volume: m.Name, Path: m.Path, Use: model.UseNew})
		}
	}
	consent.PrintPlanOutcome(cli, &outcome)
}
