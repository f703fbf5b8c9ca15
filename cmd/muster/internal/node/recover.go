package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const recoverLong = `If a node is lost with its disk, restore its projects and persistent instances from
their backups, and start them on other nodes. Data that was written after those backups
is missing, so the command first shows a plan and asks for a confirmation. The lost node
stays in the cluster, but receives no new instances.

If the machine returns before a backup has been restored, its apps stay on that machine
with their current data. If it returns later, its volumes are renamed and kept, and
muster why lists them.`

type recoverFlags struct {
	input             model.RecoverNodeInput
	plan, yes, detach bool
}

func nodeRecoverCommand(cli *kit.CLI) *cobra.Command {
	var f recoverFlags
	c := &cobra.Command{
		Use:         "recover NODE",
		Short:       "Restore what ran on a lost node from backups, on other nodes",
		Long:        recoverLong,
		Args:        kit.ExactArgs(1, "a node's id or uid"),
		Example:     "  muster node recover rack1\n  muster node recover rack1 --plan",
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			f.input.ID = args[0]
			return recoverNode(c.Context(), cli, f)
		},
	}
	c.Flags().BoolVar(&f.plan, "plan", false, "print the plan, and change nothing")
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for a confirmation")
	c.Flags().BoolVar(&f.detach, "detach", false, "return as soon as the recovery has begun")
	c.Flags().BoolVar(&f.input.AllowEmpty, "allow-empty", false, "let volumes without any backup start empty")
	cli.Consent.DeclareRecovery(c.Flags())
	return c
}

func recoverNode(ctx context.Context, cli *kit.CLI, f recoverFlags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	plan, err := api.PlanNodeRecovery(ctx, f.input)
	if err != nil {
		return err
	}
	if f.plan || len(plan.Parts) == 0 {
		defer consent.PrintWarnings(cli, plan.Warnings)
		return cli.PrintResult(plan, func(w io.Writer) { printRecoveryPlan(w, plan) })
	}
	printRecoveryPlan(cli.Std.Err, plan)
	consent.PrintWarnings(cli, plan.Warnings)
	if err := confirmRecovery(ctx, cli, plan, f.yes); err != nil {
		return err
	}
	var recovery *model.NodeRecovery
	err = cli.Consent.SendRecovery(ctx, func(evenIfServing bool) (err error) {
		f.input.EvenIfServing = evenIfServing
		recovery, err = api.RecoverNode(ctx, f.input)
		return err
	})
	if err != nil {
		return err
	}
	if f.detach {
		return errors.Join(obstacleError(recovery), cli.PrintResult(recovery, func(w io.Writer) {
			_, _ = fmt.Fprintf(w, "the recovery of %s has begun; see muster operations\n", recovery.Node)
		}))
	}
	return finishRecovery(ctx, cli, api, recovery)
}

func confirmRecovery(ctx context.Context, cli *kit.CLI, plan *model.NodeRecovery, yes bool) error {
	if !slices.ContainsFunc(plan.Parts, func(p model.RecoveryPart) bool { return p.Obstacle == "" }) {
		return model.Errorf(model.Conflict, "nothing of %s can be recovered yet: correct the causes above",
			plan.Node)
	}
	if yes {
		return nil
	}
	return consent.Require(ctx, cli, "Continue without what was written after these backups?",
		model.Errorf(model.Conflict, "nothing has changed; to accept this plan without being asked, add --yes"))
}

func printRecoveryPlan(w io.Writer, plan *model.NodeRecovery) {
	if len(plan.Parts) == 0 {
		_, _ = fmt.Fprintf(w, "no project or persistent instance waits for %s\n", plan.Node)
		defer printRemoval(w, plan)
	} else {
		recoveryTable(plan).Print(w)
	}
	for _, part := range plan.Parts {
		if part.Obstacle != "" {
			_, _ = fmt.Fprintf(w, "not recovered: %s: %s\n", partName(part), output.OneLine(part.Obstacle))
		}
	}
	for _, sentence := range plan.LeftBehind {
		_, _ = fmt.Fprintf(w, "not recovered: %s\n", output.OneLine(sentence))
	}
}

func recoveryTable(plan *model.NodeRecovery) *output.Table {
	t := &output.Table{Whole: []int{0, 1, 2, 3}}
	t.AddRow("NAME", "VOLUME", "BACKUP", "TO")
	for _, part := range plan.Parts {
		if len(part.Volumes) == 0 {
			t.AddRow(partName(part), "", "not needed", "any node")
		}
		for _, v := range part.Volumes {
			age := "none"
			if v.BackupAt != nil {
				age = phrase.Ago(time.Now(), *v.BackupAt) + " old"
			}
			t.AddRow(partName(part), v.Name, age, string(v.To))
		}
	}
	return t
}

func partName(part model.RecoveryPart) string {
	if part.InstanceID != "" {
		return "instance " + output.OneLine(part.Name)
	}
	return "project " + output.OneLine(part.Name)
}

func printRemoval(w io.Writer, recovery *model.NodeRecovery) {
	if len(recovery.RemovalCommands) == 0 {
		return
	}
	_, _ = fmt.Fprintf(w, "If %s returns, run muster node uncordon %[1]s. If it never will, remove it:\n", recovery.Node)
	for _, command := range recovery.RemovalCommands {
		_, _ = fmt.Fprintln(w, " ", output.OneLine(command))
	}
}

func obstacleError(recovery *model.NodeRecovery) (failure error) {
	for _, part := range recovery.Parts {
		if part.Obstacle != "" {
			failure = errors.Join(failure, model.Errorf(model.Conflict, "%s is not recovered: %s", partName(part), part.Obstacle))
		}
	}
	return failure
}

// finishRecovery waits for all parts, also after one has failed.
func finishRecovery(ctx context.Context, cli *kit.CLI, api *client.Client, recovery *model.NodeRecovery) error {
	failure := obstacleError(recovery)
	var recovered []string
	isTold := map[string]bool{}
	for _, part := range recovery.Parts {
		if part.Obstacle != "" {
			continue
		}
		err := awaitPart(ctx, cli, api, part)
		if ctx.Err() != nil {
			return err
		}
		if err == nil {
			recovered = append(recovered, partName(part))
		} else if !isTold[err.Error()] { // the return of the node ends all parts alike
			isTold[err.Error()] = true
			failure = errors.Join(failure, err)
		}
	}
	return errors.Join(failure, cli.PrintResult(recovery, func(w io.Writer) {
		for _, name := range recovered {
			_, _ = fmt.Fprintln(w, name, "is recovered")
		}
		if failure == nil {
			printRemoval(w, recovery)
		}
	}))
}

func awaitPart(ctx context.Context, cli *kit.CLI, api *client.Client, part model.RecoveryPart) error {
	var begun client.ProjectRecovery
	for _, id := range part.JobIDs {
		j, err := await.VolumeJob(ctx, cli, api, &model.VolumeJob{ID: id, Status: model.JobWaiting})
		if err != nil {
			return err
		}
		begun.Jobs = append(begun.Jobs, *j)
	}
	if part.InstanceID != "" {
		_, err := await.Resume(ctx, api, part.InstanceID)
		return err
	}
	for _, id := range part.AppIDs {
		begun.Apps = append(begun.Apps, client.App{ID: id})
	}
	return await.Recovery(ctx, cli, api, part.Name, &begun)
}
