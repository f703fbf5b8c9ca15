package instance

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const terminateLong = `Delete instances and their disks, but not their volumes.

Name the instances, or select them with --label. The server terminates all of them or
none. --label never selects a replica or a protected instance. If it selects an instance
that is not ephemeral, you must acknowledge that risk. You must also do so if several
instances leave a name of the discovery feed without an entry. --plan lists the instances
and the risks.`

// termination has the flags of `instance terminate`.
type termination struct {
	labels  map[string]string
	project kit.ProjectFlag
	plan    bool
	wait    kit.WaitFlags
}

func terminateCommand(cli *kit.CLI) *cobra.Command {
	var flags termination
	c := &cobra.Command{
		Use:     "terminate INSTANCE...",
		Aliases: []string{"remove"},
		Short:   "Delete instances and their disks, but not their volumes",
		Long:    terminateLong,
		Example: "  muster instance terminate box --wait\n  muster instance terminate --label pool=ci --plan",
		Args:    checkTerminateArgs,
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			input := model.TerminateInstancesInput{Selector: flags.labels, Project: string(flags.project)}
			for _, name := range args {
				input.IDs = append(input.IDs, model.InstanceID(name))
			}
			switch {
			case flags.plan:
				return printTerminationPlan(c.Context(), cli, api, input)
			case len(input.IDs) == 1 && input.Project == "":
				return flags.terminateOne(c.Context(), cli, api, input.IDs[0])
			}
			return flags.terminateSeveral(c.Context(), cli, api, input)
		}),
	}
	c.Flags().StringToStringVar(&flags.labels, "label", nil,
		"select the instances with the label `KEY=VALUE`, instead of naming them; may be repeated")
	c.Flags().BoolVar(&flags.plan, "plan", false, "print the instances and the risks, and change nothing")
	kit.DeclareProject(c.Flags(), &flags.project, "the instances")
	flags.wait.Declare(c.Flags())
	return c
}

// checkTerminateArgs accepts either names or --label.
func checkTerminateArgs(c *cobra.Command, args []string) error {
	if !c.Flags().Changed("label") {
		return kit.MinimumArgs(1, kit.InstanceArgument)(c, args)
	}
	if len(args) > 0 {
		return exit.UsageError("--label selects the instances; omit their names")
	}
	return nil
}

func (t *termination) terminateOne(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) error {
	instance, err := terminateWithNotes(cli)(api, ctx, id)
	if err != nil {
		return err
	}
	return finishInstance(ctx, cli, api, instance, newWait(t.wait, await.InstanceTerminated))
}

func (t *termination) terminateSeveral(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.TerminateInstancesInput,
) error {
	terminated, err := api.TerminateInstances(ctx, input)
	if err != nil {
		return err
	}
	noteIfNoMatch(cli, input, terminated)
	instances := pointersTo(terminated)
	for _, instance := range instances {
		noteKeptVolumes(ctx, cli, api, instance)
	}
	var waitErr error
	if t.wait.Wanted {
		waitErr = awaitTerminations(ctx, api, instances, t.wait.Timeout)
	}
	table := func(w io.Writer) { instanceListing(cli).PrintTable(w, instances...) }
	return errors.Join(waitErr, cli.PrintResult(instances, table))
}

// awaitTerminations waits for one instance after the other, and replaces each by its last known state. The timeout
// applies to all of them together, and the first failure ends the wait.
func awaitTerminations(
	ctx context.Context, api *client.Client, all []*client.Instance, timeout time.Duration,
) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	wait := &await.InstanceWait{Goal: await.InstanceTerminated, Timeout: timeout}
	for k, instance := range all {
		if all[k], err = await.Instance(ctx, api, instance, wait, func(*client.Instance) {}); err != nil {
			return err
		}
	}
	return nil
}

func printTerminationPlan(
	ctx context.Context, cli *kit.CLI, api *client.Client, input model.TerminateInstancesInput,
) error {
	plan, err := api.PlanInstanceTermination(ctx, input)
	if err != nil {
		return err
	}
	noteIfNoMatch(cli, input, plan.Instances)
	for _, warning := range plan.Warnings {
		cli.PrintWarning(warning)
	}
	return cli.PrintResult(plan, func(w io.Writer) { instanceListing(cli).PrintTable(w, pointersTo(plan.Instances)...) })
}

// noteIfNoMatch says that a selector has matched nothing, because a mistyped label would otherwise look like a success.
func noteIfNoMatch(cli *kit.CLI, input model.TerminateInstancesInput, instances []client.Instance) {
	if len(instances) == 0 {
		cli.Notify("no instance that --label may terminate has the labels %s", output.FormatPairs(input.Selector))
	}
}

func pointersTo(instances []client.Instance) []*client.Instance {
	pointers := make([]*client.Instance, len(instances))
	for k := range instances {
		pointers[k] = &instances[k]
	}
	return pointers
}
