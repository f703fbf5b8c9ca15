package stack

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/model"
)

const composeDownLong = `Remove the services, as muster down does. Volumes stay. --volumes deletes those that the
active services mount, but never an external one or the live copy of a relative bind mount.

Services of other profiles and files stay, as in Compose. While one stays, the removed
ones remain as apps without replicas, with their domains, jobs and backups.`

const volumesWayRound = "use muster compose up -V for anonymous volumes, and muster volume remove for others"

type composeDown struct {
	down
	grace   graceFlag
	orphans bool
	images  string
}

func composeDownCommand(cc *composeCLI) *cobra.Command {
	d := &composeDown{}
	c := &cobra.Command{
		Use:         "down [SERVICE...]",
		Short:       "Remove services; volumes stay",
		Long:        composeDownLong,
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return d.remove(c.Context(), cc, args) },
	}
	f := c.Flags()
	f.SetNormalizeFunc(renameFlags("volume", "volumes"))
	f.BoolVarP(&d.volumes, "volumes", "v", false, "also delete the project's own volumes, with their data")
	f.BoolVar(&d.orphans, "remove-orphans", false, "also remove the services that are not in the file")
	f.StringVar(&d.images, "rmi", "", "`KIND` of unused images to remove too: local for built ones, or all")
	f.BoolVar(&cc.dryRun, "dry-run", false, "only show what would be removed")
	d.grace.declare(f)
	d.consent.declare(cc.CLI, f, downYesUsage)
	return c
}

func (d *composeDown) remove(ctx context.Context, cc *composeCLI, services []string) error {
	if err := checkChoice("--rmi", d.images, "local", "all"); err != nil {
		return err
	}
	p, apps, err := cc.openApps(ctx, services)
	if err != nil {
		return err
	}
	d.CLI = cc.reporter()
	if p.files != nil && isOn(p.files.Variable("COMPOSE_REMOVE_ORPHANS")) {
		d.orphans = true
	}
	var others []*liveApp
	for _, a := range p.apps {
		switch {
		case slices.Contains(apps, a), !a.exists():
		case d.orphans && p.isOrphan(a):
			apps = append(apps, a)
		default:
			others = append(others, a)
		}
	}
	d.prepare = func(ctx context.Context) error {
		hasHook := func(a *liveApp) bool { return slices.ContainsFunc(a.replicas, hasStopHook) }
		if d.grace.duration() == nil && !slices.ContainsFunc(apps, hasHook) {
			return nil
		}
		return p.stopApps(ctx, apps, d.grace)
	}
	if len(others)+len(services) > 0 {
		return d.removePart(ctx, p, apps, others)
	}
	return d.removeAll(ctx, p, apps)
}

func (d *composeDown) removeAll(ctx context.Context, p *liveProject, apps []*liveApp) error {
	images, err := d.selectImages(ctx, p)
	if err != nil {
		return err
	}
	d.project = p.source
	d.profiles = p.profiles
	d.plan = p.dryRun
	d.wait = kit.WaitFlags{Wanted: true, Timeout: waitTimeout}
	if err := d.run(ctx); err != nil || d.plan {
		return err
	}
	for _, a := range apps {
		p.report(a, "Removed")
	}
	if d.volumes {
		p.noteKeptPaths(ctx)
	}
	for _, name := range images {
		switch _, err := p.api.RemoveImage(ctx, name); {
		case err == nil:
			printLine(p.progressWriter(), " Image %s Removed", name)
		case model.CodeOf(err) == model.Conflict:
			p.Notify("the image %s stays: %s", name, output.OneLine(err.Error()))
		case model.CodeOf(err) != model.NotFound:
			return err
		}
	}
	return nil
}

// noteKeptPaths is for instructions that start afresh by deleting a directory after down --volumes.
func (p *liveProject) noteKeptPaths(ctx context.Context) {
	applied, _ := projectdir.Applied(ctx, p.api, p.name) // the plan has named the volumes too
	for _, b := range cmp.Or(applied, &model.AppliedProject{}).Binds {
		if b.Volume != "" {
			p.Notify("note: the next up continues with the live data of %s, even if you delete it here; to start "+
				"afresh, delete that data with muster volume remove %s",
				output.OneLine(b.Source), b.Volume)
		}
	}
}

// selectImages returns the names of the images that --rmi means.
func (d *composeDown) selectImages(ctx context.Context, p *liveProject) (names []string, _ error) {
	if d.images == "" {
		return nil, nil
	}
	for _, app := range slices.AppendSeq(namesOf(p.apps), maps.Keys(p.writtenNames())) {
		names = append(names, model.ProjectVolumeName(p.name, app)) // that of a build
	}
	if d.images == "all" && p.files != nil {
		for _, s := range p.files.Project.Services {
			names = append(names, strings.Fields(s.Image)...)
		}
	} else if d.images == "all" {
		containers, err := p.listContainers(ctx, p.apps)
		if err != nil {
			return nil, err
		}
		for _, c := range containers {
			names = append(names, c.Image)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), nil
}

func (d *composeDown) removePart(ctx context.Context, p *liveProject, apps, others []*liveApp) error {
	staying := cmp.Or(strings.Join(namesOf(others), ", "), "the project")
	whole := "muster compose -p " + p.name + " down"
	if d.volumes || d.images != "" {
		return exit.UsageError("--volumes and --rmi are not supported for a part of a project, and %s would stay: "+
			"%s; with %s they apply to all its files and profiles", staying, volumesWayRound, whole)
	}
	if p.dryRun {
		for _, a := range apps {
			p.report(a, "would be removed")
		}
		return nil
	}
	_, dir, identifyErr := p.source.Identify(p.CLI)
	applied, err := projectdir.Applied(ctx, p.api, p.name)
	if err := cmp.Or(identifyErr, err); err != nil || applied == nil {
		return err
	}
	if err := d.confirmSource(ctx, p.name, dir, applied); err != nil {
		return err
	}
	if err := p.removeReplicas(ctx, apps, d.grace); err != nil {
		return err
	}
	if len(others) > 0 {
		p.Notify("still deployed: %s; %s removes everything", staying, whole)
	}
	return nil
}

// removeReplicas scales apps to 0. Removing them would lose the hosts and backups that the file does not describe.
func (p *liveProject) removeReplicas(ctx context.Context, apps []*liveApp, grace graceFlag) error {
	if err := p.stopApps(ctx, apps, grace); err != nil { // in the order of their dependencies
		return err
	}
	p.noteLiveData(ctx, apps)
	for _, a := range apps {
		_, err := p.api.ScaleApp(ctx, model.ScaleAppInput{ID: a.ID})
		if err == nil && a.TargetRelease > 0 { // a stopped app would keep its instances, and its project DEGRADED
			_, err = p.api.StartApp(ctx, a.ID)
		}
		if err != nil {
			return err
		}
	}
	return p.awaitEach(ctx, apps, "Removed", func(a *liveApp) bool { return len(a.replicas) == 0 })
}

func rmCommand(cc *composeCLI) *cobra.Command {
	var force, stop bool
	c := &cobra.Command{
		Use:         "rm [SERVICE...]",
		Short:       "Remove the replicas of stopped services, with their files outside of volumes",
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			p, apps, err := cc.openApps(c.Context(), args)
			if err != nil {
				return err
			}
			if !stop {
				apps = slices.DeleteFunc(apps, (*liveApp).mayWrite)
			}
			if len(apps) == 0 {
				printLine(cc.Std.Err, "No stopped containers")
				return nil
			}
			if !force {
				yes, err := cc.Confirm(c.Context(), "Remove "+output.JoinWords(namesOf(apps), "and")+"?")
				if !yes {
					return cmp.Or(err, errors.New("nothing was removed; --force removes without asking"))
				}
			}
			return p.removeReplicas(c.Context(), apps, graceFlag{-1})
		},
	}
	c.Flags().BoolVarP(&force, "force", "f", false, "do not ask")
	c.Flags().BoolVarP(&stop, "stop", "s", false, "first stop the services that run")
	cc.Consent.DeclareInterruption(c.Flags())
	refuseFlags(c.Flags(), "volumes,v", volumesWayRound)
	ignoreFlags(c.Flags(), "all,a")
	return c
}
