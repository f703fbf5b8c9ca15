package stack

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// planRemoval returns the plan of a removal. It first adds the volumes that the files don't cover to in.KeepVolumes.
func (d *down) planRemoval(
	ctx context.Context, api *client.Client, in *model.RemoveProjectInput,
) (*model.ProjectPlan, error) {
	plan, err := api.PlanProjectRemoval(ctx, *in)
	if err != nil {
		return nil, err
	}
	isByNameOnly := d.project.Name != "" && len(d.project.Files) == 0
	if isByNameOnly || !slices.ContainsFunc(plan.Volumes, func(o model.LeftVolume) bool { return o.Deleted }) {
		return plan, nil
	}
	reasons, err := d.findKeptVolumes(ctx, api, in.Name, plan)
	if err != nil || len(reasons) == 0 {
		return plan, err
	}

	in.KeepVolumes = new(slices.Sorted(maps.Keys(reasons)))
	plan, err = api.PlanProjectRemoval(ctx, *in)
	if err != nil {
		return nil, err
	}
	for k, o := range plan.Volumes {
		plan.Volumes[k].Reason = cmp.Or(reasons[o.Name], o.Reason)
	}
	return plan, nil
}

// findKeptVolumes returns the volumes that a plan deletes although they must stay, each with its reason.
func (d *down) findKeptVolumes(
	ctx context.Context, api *client.Client, project string, plan *model.ProjectPlan,
) (map[string]string, error) {
	files, err := d.loadFiles(ctx, plan)
	if err != nil {
		return nil, err
	}
	if files.Project == nil {
		return nil, exit.UsageError("the files say which volumes to delete, but they do not load here: see muster "+
			"compose config, or delete all volumes of the project with muster down -p %s --volumes", project)
	}
	own, external := compose.VolumesOf(files)
	for name, s := range files.Project.Services {
		app := model.AppNameOf(name)
		paths, err := readImagePaths(ctx, api, project, app, s.Image)
		if err != nil {
			return nil, err
		}
		// The service may have had more replicas, but not more than there are volumes.
		own = append(own, nameImageVolumes(project, app, paths, len(plan.Volumes))...)
	}
	reasons := map[string]string{}
	for _, o := range plan.Volumes {
		switch {
		case !o.Deleted:
		case slices.Contains(external, o.Name):
			reasons[o.Name] = "the files mark it as external"
		case !slices.Contains(own, o.Name):
			reasons[o.Name] = "no active service of the files mounts it; muster volume remove deletes it"
		}
	}
	return reasons, nil
}

// loadFiles reads the selected files. muster down has no --profile, so it takes the profiles of the deployed services.
func (d *down) loadFiles(ctx context.Context, plan *model.ProjectPlan) (*composefile.Files, error) {
	source, err := d.project.Source(d.CLI)
	if err != nil {
		return nil, err
	}
	if source, err = withServerVariables(ctx, d.CLI, source); err != nil {
		return nil, err
	}
	if source.AsCompose {
		source.Profiles = d.profiles
		return composefile.LoadForRemoval(ctx, source, nil), nil
	}
	var deployed []string
	for _, a := range plan.Apps {
		deployed = append(deployed, a.Name)
	}
	return composefile.LoadForRemoval(ctx, source, deployed), nil
}

// readImagePaths returns the VOLUME paths of a service's images: the named, the built and the deployed one.
func readImagePaths(ctx context.Context, api *client.Client, project, app, named string) (paths []string, _ error) {
	images := append(strings.Fields(named), model.ProjectVolumeName(project, app))
	releases, err := api.AppReleases(ctx, model.AppID(model.AppPath(project, app)))
	if err != nil && model.CodeOf(err) != model.NotFound {
		return nil, err
	}
	if len(releases) > 0 && !slices.Contains(images, releases[0].Spec.Image) {
		images = append(images, releases[0].Spec.Image)
	}
	for _, name := range images {
		switch image, err := api.Image(ctx, name); {
		case model.CodeOf(err) == model.NotFound, model.CodeOf(err) == model.Invalid:
		case err != nil:
			return nil, err
		case image.OCI != nil:
			paths = append(paths, image.OCI.Config.Volumes...)
		}
	}
	return paths, nil
}

func nameImageVolumes(project, app string, paths []string, replicas int) (names []string) {
	for number := range replicas {
		owner := strings.ReplaceAll(model.AppPath(project, model.ReplicaName(app, number+1)), "/", ".")
		for _, path := range paths {
			names = append(names, model.ImageVolume(owner, path))
		}
	}
	return names
}

// confirmDeletion asks before a plan deletes volumes.
func (d *down) confirmDeletion(ctx context.Context, api *client.Client, r *Result) error {
	if d.consent.yes {
		return nil
	}
	var rows []row
	for _, o := range r.Plan.Volumes {
		if !o.Deleted {
			continue
		}
		record, err := api.VolumeRecord(ctx, o.Name)
		if err != nil && model.CodeOf(err) != model.NotFound {
			return err
		}
		backup := "has no backup"
		if record != nil && len(record.Backups) > 0 {
			backup = "last backup " + phrase.Ago(time.Now(), record.Backups[0].At) + " ago"
		}
		rows = append(rows, row{"-", o.Name, backup})
	}
	if len(rows) == 0 {
		return nil
	}
	printSection(d.Std.Err, "data to delete", rows)
	d.Notify("warning: %s of %s would be deleted on the cluster %s", output.FormatCount(len(rows), "volume"),
		r.Project, d.DescribeCluster())
	return consent.RequireYes(ctx, d.CLI, false, "Continue?")
}
