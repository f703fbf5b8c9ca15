package cli

import (
	"context"
	"iter"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const anApp = "an app's name, PROJECT/NAME or id"

func (a *app) appCommand() *cobra.Command {
	return group("app", "Apps: equal replicas that are updated without an outage",
		a.appListCommand(), a.appShowCommand(), a.appHistoryCommand(), a.appScaleCommand(),
		a.appRollbackCommand(), a.appRestartCommand(), a.appRecoverCommand(), a.appLogsCommand(),
		a.appVerbCommand("stop", "Remove all replicas; settings, releases and volumes stay", (*client.Client).StopApp),
		a.appVerbCommand("start", "Start the replicas of a stopped app", (*client.Client).StartApp),
		a.appVerbCommand("pause", "Keep a rollout from replacing further replicas", (*client.Client).PauseRollout),
		a.appVerbCommand("resume", "Continue a paused rollout", (*client.Client).ResumeRollout),
		a.appVerbCommand("remove", "Remove an app with its releases; volumes stay", (*client.Client).RemoveApp),
	)
}

// appVerbCommand returns a command that changes one app.
func (a *app) appVerbCommand(
	verb, short string, call func(*client.Client, context.Context, model.AppID) (*client.App, error),
) *cobra.Command {
	var w waitFlags
	c := &cobra.Command{
		Use: verb + " APP", Short: short, Args: exactly(1, anApp),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			o, err := call(api, c.Context(), model.AppID(args[0]))
			if err != nil {
				return err
			}
			return a.finishApp(c.Context(), appWait{api: api, app: o, pauses: verb == "pause"}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

func (a *app) appScaleCommand() *cobra.Command {
	var w waitFlags
	c := &cobra.Command{
		Use: "scale APP REPLICAS", Short: "Set the number of replicas",
		Long:    "Set the number of replicas. Those with the highest numbers are drained and removed first.",
		Example: "  muster app scale web 5 --wait", Args: exactly(2, anApp+", and a number"),
		RunE: func(c *cobra.Command, args []string) error {
			replicas, err := readInteger(args[1])
			if err != nil {
				return usageError("%s is not a number of replicas; use 0 to %d", quote(args[1]), model.MaxReplicas)
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			d, err := api.ScaleAppWithWarnings(c.Context(),
				model.ScaleAppInput{ID: model.AppID(args[0]), Replicas: replicas})
			if err != nil {
				return err
			}
			a.printVolumeOutcome(d)
			o := d.App
			if !w.wanted { // the plan only adds a warning
				in := model.DeployAppInput{Project: o.Project, Name: o.Name}
				if plan, err := api.PlanApp(c.Context(), in); err == nil && o.Desired == model.WantRunning {
					a.warnOfWaiting(plan)
				}
			}
			return a.finishApp(c.Context(), appWait{api: api, app: o}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

const appRollbackLong = `Roll an earlier release out again, with its image, settings and variables, but without
its --before-deploy. Without RELEASE, a rollout in progress is undone; otherwise the app
returns to the release before the current one. The number of replicas stays.`

func (a *app) appRollbackCommand() *cobra.Command {
	var w waitFlags
	c := &cobra.Command{
		Use: "rollback APP [RELEASE]", Short: "Return to an earlier release", Long: appRollbackLong,
		Example: "  muster app rollback web --wait\n  muster app rollback web 7",
		RunE: func(c *cobra.Command, args []string) (err error) {
			if len(args) != 1 && len(args) != 2 {
				return exactly(2, anApp+", and optionally the number of a release")(c, args)
			}
			in := model.RollbackAppInput{ID: model.AppID(args[0])}
			if len(args) == 2 {
				if in.Release, err = readInteger(args[1]); err != nil || in.Release < 1 {
					return usageError("%s is not the number of a release; see muster app history", quote(args[1]))
				}
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			d, err := api.RollbackApp(c.Context(), in)
			if err != nil {
				return err
			}
			return a.finishDeployment(c.Context(), api, d, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

func (a *app) appRestartCommand() *cobra.Command {
	var w waitFlags
	c := &cobra.Command{
		Use: "restart APP", Short: "Replace all replicas, as in a rollout", Args: exactly(1, anApp),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			d, err := api.RestartApp(c.Context(), model.RestartAppInput{ID: model.AppID(args[0])})
			if err != nil {
				return err
			}
			return a.finishDeployment(c.Context(), api, d, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

func pathOf(o *client.App) string { return model.AppPath(o.Project, o.Name) }

// appNames suggests apps.
func (a *app) appNames(ctx context.Context, _ *cobra.Command, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return offer(ctx, a, func(ctx context.Context, api *client.Client) iter.Seq2[*client.App, error] {
		return api.AllApps(ctx, nil)
	}, func(o *client.App) cobra.Completion { return cobra.CompletionWithDesc(pathOf(o), string(o.Status)) })
}
