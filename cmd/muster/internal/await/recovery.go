package await

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

// recoveryTimeout limits the wait for an app after its volumes were restored.
const recoveryTimeout = 30 * time.Minute

// Recovery waits for the jobs, migrations and apps of a project's recovery, and replaces each job and app by its
// last known state.
func Recovery(
	ctx context.Context, cli *kit.CLI, api *client.Client, name string, r *client.ProjectRecovery,
) error {
	if err := VolumeJobs(ctx, cli, api, r.Jobs); err != nil {
		return err
	}
	if err := Migrations(ctx, cli, api, name, r.Jobs); err != nil {
		return err
	}
	return awaitRecoveredApps(ctx, cli, api, r.Apps)
}

func awaitRecoveredApps(ctx context.Context, cli *kit.CLI, api *client.Client, apps []client.App) error {
	for k := range apps {
		current, err := api.App(ctx, apps[k].ID)
		if err != nil {
			return err
		}
		wait, last := AppWait{API: api, App: current}, describe.RecoveredApp(current)
		err = wait.Run(ctx, recoveryTimeout, func(a *client.App) {
			if text := describe.RecoveredApp(a); text != last && a.StatusReason != "" {
				cli.Notify("%s", text)
				last = text
			}
		})
		apps[k] = *wait.App
		if err != nil {
			return err
		}
	}
	return nil
}
