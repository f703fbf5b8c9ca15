package await

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// RecoverPatience limits the wait for the replicas after their volumes were restored.
const RecoverPatience = 30 * time.Minute

// Migrations waits for the one-shots of a project that the jobs of a recovery have started again. The jobs must
// have succeeded.
func Migrations(ctx context.Context, cli *kit.CLI, api *client.Client, name string, jobs []model.VolumeJob) error {
	k := slices.IndexFunc(jobs, func(j model.VolumeJob) bool { return j.AppID != "" })
	if k < 0 {
		return nil
	}
	project, err := api.Project(ctx, name)
	if err != nil {
		return err
	}
	for _, a := range project.Apps {
		if a.Member == nil || !a.Member.OneShot {
			continue
		}
		if err := awaitRepetition(ctx, cli, api, model.AppPath(name, a.Name), jobs[k].CreatedAt); err != nil {
			return err
		}
	}
	return nil
}

// awaitRepetition waits for a one-shot if it was started again since a time.
func awaitRepetition(ctx context.Context, cli *kit.CLI, api *client.Client, path string, since time.Time) error {
	a, err := api.App(ctx, model.AppID(path))
	if err != nil {
		return err
	}
	releases, err := api.AppReleases(ctx, a.ID)
	if err != nil {
		return err
	}
	k := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == a.LatestRelease })
	if k < 0 || releases[k].RestartOf == 0 || releases[k].CreatedAt.Before(since) {
		return nil
	}
	cli.Notify("the backup is older than the migration %s, which runs again", path)
	wait := AppWait{API: api, App: a, Release: releases[k]}
	err = wait.Run(ctx, RecoverPatience, func(*client.App) {})
	if missed, ok := errors.AsType[*exit.WaitError](err); ok {
		missed.Text = "the data is restored, but not migrated: " + missed.Text + "; see muster why " + path
	}
	return err
}
