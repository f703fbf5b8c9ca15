package app

import (
	"context"
	"iter"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster app`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("APP", completeApps)
	return kit.NewGroup("app", "Apps: identical replicas of a program, with releases and rollbacks",
		appListCommand(cli), appShowCommand(cli), appHistoryCommand(cli), appScaleCommand(cli),
		appRollbackCommand(cli), appRestartCommand(cli), appRecoverCommand(cli), appStopCommand(cli),
		appVerbCommand(cli, "start", "Start the replicas of a stopped app", (*client.Client).StartApp),
		appVerbCommand(cli, "pause", "Keep a rollout from replacing further replicas", (*client.Client).PauseRollout),
		appVerbCommand(cli, "resume", "Continue a paused rollout", (*client.Client).ResumeRollout),
		appRemoveCommand(cli),
	)
}

func appStopCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use:   "stop APP",
		Short: "Remove all replicas with their files; settings, releases and volumes stay",
		Args:  kit.ExactArgs(1, kit.AppArgument),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			var o *client.App
			err := cli.Consent.SendInterrupting(c.Context(), func(interrupts bool) (err error) {
				in := model.StopAppInput{ID: model.AppID(args[0]), InterruptMigration: interrupts}
				o, err = api.StopAppWith(c.Context(), in)
				return err
			})
			if err != nil {
				return err
			}
			notifyOfLostFiles(cli, "stop")
			localpath.NoteStopped(c.Context(), cli, api, o.Project, []string{o.Name})
			return finishApp(c.Context(), cli, await.AppWait{API: api, App: o}, w)
		}),
	}
	declareAppWait(c.Flags(), &w)
	cli.Consent.DeclareInterruption(c.Flags())
	return c
}

// appVerbCommand returns a command that changes one app.
func appVerbCommand(
	cli *kit.CLI,
	verb, short string, call func(*client.Client, context.Context, model.AppID) (*client.App, error),
) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use: verb + " APP", Short: short, Args: kit.ExactArgs(1, kit.AppArgument),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			o, err := call(api, c.Context(), model.AppID(args[0]))
			if err != nil {
				return err
			}
			return finishApp(c.Context(), cli, await.AppWait{API: api, App: o, Pauses: verb == "pause"}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

func notifyOfLostFiles(cli *kit.CLI, verb string) {
	cli.Notify("files outside of volumes are deleted with the replicas; in a Compose project, "+
		"muster compose %s keeps them", verb)
}

func appScaleCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use: "scale APP REPLICAS", Short: "Set the number of replicas",
		Long:    "Set the number of replicas. Those with the highest numbers are drained and removed first.",
		Example: "  muster app scale web 5 --wait", Args: kit.ExactArgs(2, kit.AppArgument+", and a number"),
		RunE: func(c *cobra.Command, args []string) error {
			replicas, err := flagvalue.ParseInteger(args[1])
			if err != nil {
				return exit.UsageError("%s is not a number of replicas; use 0 to %d",
					output.Quote(args[1]), model.MaxReplicas)
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			in := model.ScaleAppInput{ID: model.AppID(args[0]), Replicas: replicas}
			d, err := api.ScaleAppWithWarnings(c.Context(), in)
			if err != nil {
				return err
			}
			consent.PrintPlanOutcome(cli, d)
			o := d.App
			if !w.Wanted { // the plan only adds a warning
				in := model.DeployAppInput{Project: o.Project, Name: o.Name}
				if plan, err := api.PlanApp(c.Context(), in); err == nil && o.Desired == model.WantRunning {
					warnOfWaiting(cli, plan)
				}
			}
			return finishApp(c.Context(), cli, await.AppWait{API: api, App: o}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

const appRollbackLong = `Roll an earlier release out again, with its image, settings and environment variables, but
without its --before-deploy. Without RELEASE, a rollout in progress is undone; otherwise
the app returns to the release before the current one. The number of replicas stays.`

func appRollbackCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use: "rollback APP [RELEASE]", Short: "Return to an earlier release", Long: appRollbackLong,
		Example: "  muster app rollback web --wait\n  muster app rollback web 7",
		RunE: func(c *cobra.Command, args []string) (err error) {
			if len(args) != 1 && len(args) != 2 {
				return kit.ExactArgs(2, kit.AppArgument+", and optionally the number of a release")(c, args)
			}
			in := model.RollbackAppInput{ID: model.AppID(args[0])}
			if len(args) == 2 {
				if in.Release, err = flagvalue.ParseInteger(args[1]); err != nil || in.Release < 1 {
					return exit.UsageError("%s is not the number of a release; see muster app history",
						output.Quote(args[1]))
				}
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			d, err := api.RollbackApp(c.Context(), in)
			if err != nil {
				return err
			}
			return finishOutcome(c.Context(), cli, api, outcome{Deployment: d}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	return c
}

func appRestartCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use: "restart APP", Short: "Replace all replicas, as in a rollout", Args: kit.ExactArgs(1, kit.AppArgument),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			d, err := api.RestartApp(c.Context(), model.RestartAppInput{ID: model.AppID(args[0])})
			if err != nil {
				return err
			}
			notifyOfLostFiles(cli, "restart")
			if d.Release != nil && len(d.Release.Spec.Runtime.StoredMounts()) > 0 {
				cli.Notify("a restart does not read local files again; muster up or muster deploy sends their changes")
			}
			return finishOutcome(c.Context(), cli, api, outcome{Deployment: d}, w)
		}),
	}
	declareAppWait(c.Flags(), &w)
	return c
}

// completeApps suggests apps.
func completeApps(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteObjects(ctx, cli, prefix,
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.App, error] {
			return api.AllApps(ctx, nil)
		}, func(o *client.App) cobra.Completion {
			return cobra.CompletionWithDesc(output.AppPath(o), string(o.Status))
		})
}
