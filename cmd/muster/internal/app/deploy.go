package app

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

const appDeployLong = `Create an app, or roll out a change to it. An app is a number of equal replicas,
each a service in an instance of its own. APP is NAME, or PROJECT/NAME.

Omitted settings keep their values. --env and --remove-env change single environment
variables, and --host and --remove-host single domains. Other flags that may be repeated
replace the earlier list, so repeat each --volume that stays. --reset returns a setting to
its default.

A change of what replicas run is a new release. Its rollout starts a new replica, waits
until that has been healthy for --stable-for, sends it requests, and then drains and
removes an old one. If a new replica fails, the app returns to the release before.

An app with a port gets a TCP check, unless its image has a check, and an entry in the
discovery feed with its name as service and its project as cluster. --check and
--register replace these, with the keys that muster service deploy --help lists, or none.

--host gives the app a domain with a certificate. Its keys are port, protocol (http, h2c or
https), strip-path, redirect-to, allow-http, logins (a file with lines USER:PASSWORD),
rate-limit (such as 100/1m), rate-burst and forward-auth (the URL of an app). These may be
repeated: allow-from (a network), header ('NAME: VALUE'), redirect ('PATTERN TARGET') and
auth-header (a name). sticky keeps each client with one replica, no-compression turns gzip
off, and request-grace (such as 10m) lets an old replica finish uploads. public declares that
everybody may reach the domain. The value none clears a setting.

--file reads the whole specification from YAML, with the field names of DeployAppInput in
the GraphQL schema; cpus, memory, disk and upload are written as for the flags. What the
file lacks returns to its default, also replicas and variables. Domains from --host stay,
and the loss of a variable from --env-file is a risk. Flags override the file.`

const appDeployExamples = `  muster deploy web --image acme/web:1.4 --replicas 3 --port 8080 --memory 256M --wait
  muster deploy web --image acme/web:1.5 --before-deploy './manage migrate' --wait
  muster deploy web --host shop.example --host www.shop.example,redirect-to=shop.example
  muster deploy web --env MODE=live --remove-env DEBUG --plan
  muster deploy shop/api --upload ./build -p 80:8080 -p 443:8443 -- ./api
  muster deploy proxy --image nginx --mount-file ./nginx.conf:/etc/nginx/nginx.conf
  muster deploy -f app.yaml --wait`

// DeployCommand returns `muster deploy`.
func DeployCommand(cli *kit.CLI) *cobra.Command {
	var d appFlags
	c := &cobra.Command{
		Use: "deploy [APP] [-- COMMAND...]", Short: "Create an app, or roll out a change to it",
		Long: appDeployLong, Example: appDeployExamples,
		ValidArgsFunction: cli.CompleteArguments("APP"),
		RunE: func(c *cobra.Command, args []string) error {
			name, command, err := spec.SplitNameAndCommand(c, args)
			if err != nil {
				return err
			}
			in, err := d.input(cli, c.Flags(), name, command)
			if err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			return d.origin.ExplainError(deployApp(c.Context(), cli, api, &d, in))
		},
	}
	d.declare(c.Flags())
	return c
}

// deployApp prints the plan of a deployment, or carries it out.
func deployApp(ctx context.Context, cli *kit.CLI, api *client.Client, d *appFlags, in model.DeployAppInput) error {
	if err := spec.ReadSecrets(&d.origin, d.service.File, in.Runtime.Secrets); err != nil {
		return err
	}
	mounts, err := spec.ReadLocalMounts(cli, &d.origin, d.service.File, in.Runtime.MountFiles)
	if err != nil {
		return err
	}
	if err := completeApp(ctx, cli, api, d, &in); err != nil {
		return err
	}
	in.Acknowledge = cli.Consent.Acknowledged() // the plan omits these warnings
	imageName := ""
	if in.Image != nil {
		imageName = *in.Image
	}
	plan, err := imagepull.CallAfterPull(ctx, cli, api, imageName, func() (*model.AppPlan, error) {
		return planApp(ctx, api, d, in)
	})
	if d.plan && err == nil {
		defer consent.PrintWarnings(cli, plan.Warnings)
		return cli.PrintResult(plan, func(w io.Writer) { printPlan(w, in.Name, plan) })
	}
	// With a key of the user's, the plan may refuse what has been deployed under that key already.
	if err != nil && (d.plan || d.service.RequestID == "") {
		return err
	}
	if err := mounts.Upload(ctx, cli, api); err != nil {
		return err
	}
	deployed, err := api.DeployApp(ctx, in)
	if err != nil {
		return err
	}
	if plan != nil && len(deployed.Volumes) == 0 { // the first answer was lost, and a repeated one has neither
		deployed.Volumes, deployed.Warnings = plan.Volumes, plan.Warnings
	}
	if plan != nil && !d.service.Wait.Wanted {
		warnOfWaiting(cli, plan)
	}
	unchanged := plan != nil && plan.Release == 0 && len(plan.Changes)+len(deployed.Changes) == 0
	return finishOutcome(ctx, cli, api, outcome{Deployment: deployed, Unchanged: unchanged}, d.service.Wait)
}

// planApp returns the plan of a deployment. With --plan, the server stores no image for it.
func planApp(ctx context.Context, api *client.Client, d *appFlags, in model.DeployAppInput) (*model.AppPlan, error) {
	if !d.plan || in.Image == nil {
		return api.PlanApp(ctx, in)
	}
	source := model.InspectMissing
	if d.pull {
		source = model.InspectAlways
	}
	return api.PreviewApp(ctx, in, source)
}

// completeApp adds to an input what needs the server: the upload, a newer image, and the rest of the restart policy.
func completeApp(ctx context.Context, cli *kit.CLI, api *client.Client, d *appFlags, in *model.DeployAppInput) error {
	var current *client.Release
	if !in.Replace && (d.changesRestart() || d.pull || d.service.Upload != "") {
		var err error
		if current, err = targetRelease(ctx, api, model.AppID(model.AppPath(in.Project, in.Name))); err != nil {
			return err
		}
	}
	if err := d.restart(in, current); err != nil {
		return err
	}
	if d.pull {
		if in.Image == nil && current != nil {
			in.Image = &current.Spec.Image
		}
		if in.Image == nil {
			return exit.UsageError("--pull has no image to pull; give --image")
		}
	}
	if d.pull && !d.plan {
		if err := imagepull.Again(ctx, cli, api, *in.Image); err != nil {
			return err
		}
	}
	if d.service.Upload == "" {
		return nil
	}
	files := model.DeployServiceInput{Name: in.Name, Command: in.Command}
	if in.Command == nil && current != nil {
		files.Command = current.Spec.Command
	}
	in.DeployURL = &files.DeployURL
	if d.plan {
		return spec.PlanUpload(cli, d.service.Upload, &files)
	}
	return spec.UploadFiles(ctx, cli, api, d.service.Upload, &files)
}

// targetRelease returns the release from which a deployment starts, or nil for a new app.
func targetRelease(ctx context.Context, api *client.Client, id model.AppID) (*client.Release, error) {
	o, err := api.App(ctx, id)
	if model.CodeOf(err) == model.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	releases, err := api.AppReleases(ctx, o.ID)
	return shownRelease(o, releases), err
}

// warnOfWaiting says which replicas cannot start.
func warnOfWaiting(cli *kit.CLI, plan *model.AppPlan) {
	var waiting []model.Placement
	for _, p := range plan.Placements {
		if p.Action == model.WaitForRoom {
			waiting = append(waiting, p)
		}
	}
	switch len(waiting) {
	case 0:
	case 1:
		cli.Notify("%s waits: %s", waiting[0].Replica, output.OneLine(waiting[0].Reason))
	default:
		cli.Notify("%d replicas wait: %s", len(waiting), output.OneLine(waiting[0].Reason))
	}
}

func printPlan(w io.Writer, name string, plan *model.AppPlan) {
	summary := "would keep its release"
	switch {
	case plan.Creates:
		summary = "would be created"
	case plan.Release != 0:
		summary = "would get release " + strconv.Itoa(plan.Release)
	case len(plan.Changes) == 0:
		summary = "would not change"
	}
	_, _ = fmt.Fprintf(w, "%s %s\n", name, summary)
	printChanges(w, plan.Changes)
	if len(plan.Volumes) > 0 {
		_, _ = fmt.Fprintln(w)
		consent.PrintPlan(w, plan.Volumes)
	}
	if len(plan.Placements) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w)
	t := &output.Table{Whole: []int{0, 1, 2, 3}}
	t.AddRow("REPLICA", "ACTION", "NODE", "REASON")
	for _, p := range plan.Placements {
		t.AddRow(p.Replica, string(p.Action), string(p.Node), p.Reason)
	}
	t.Print(w)
}

// printChanges prints one line for each setting that is added (+), removed (-) or changed (~).
func printChanges(w io.Writer, changes []model.FieldChange) {
	for _, c := range changes {
		text := fmt.Sprintf("~ %s: %s -> %s", c.Field, c.From, c.To)
		if c.From == "" {
			text = fmt.Sprintf("+ %s: %s", c.Field, c.To)
		} else if c.To == "" {
			text = fmt.Sprintf("- %s: %s", c.Field, c.From)
		}
		_, _ = fmt.Fprintf(w, "  %s\n", output.OneLine(text))
	}
}
