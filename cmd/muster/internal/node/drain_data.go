package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// confirmDataMoves prints what a drain would move with downtime, and asks.
func confirmDataMoves(ctx context.Context, cli *kit.CLI, api *client.Client, node string, yes bool) error {
	moves, err := api.PlanDataMoves(ctx, node)
	if err != nil || len(moves) == 0 {
		return err
	}
	printDataMoves(ctx, cli.Std.Err, api, moves)
	return consent.RequireYes(ctx, cli, yes, "Drain with this downtime?")
}

func planDataMoves(ctx context.Context, cli *kit.CLI, node string, hasDeadline bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	moves, err := api.PlanDataMoves(ctx, node)
	if err != nil {
		return err
	}
	all, err := api.PlanDrain(ctx, node)
	if err != nil {
		return err
	}
	return cli.PrintResult(moves, func(w io.Writer) {
		printDataMoves(ctx, w, api, moves)
		printOtherMoves(w, all)
		if hasDeadline {
			_, _ = fmt.Fprintln(w, "whatever has not moved by the deadline is stopped then, and is down until it has moved")
		}
	})
}

// printOtherMoves prints what a drain does with everything that no volume keeps on the node.
func printOtherMoves(w io.Writer, moves []model.Move) {
	for _, m := range moves {
		if m.StaysForVolume() {
			continue
		}
		text := qualifiedName(m) + " is replaced on " + string(m.Node)
		if m.Action == model.MoveStay {
			text = qualifiedName(m) + " stays"
		}
		if m.Reason != "" {
			text += "; " + m.Reason
		}
		_, _ = fmt.Fprintln(w, output.OneLine(text))
	}
}

func printDataMoves(ctx context.Context, w io.Writer, api *client.Client, moves []model.ProjectMove) {
	if len(moves) == 0 {
		_, _ = fmt.Fprintln(w, "no project or persistent instance has data there")
	}
	for _, m := range moves {
		_, _ = fmt.Fprintln(w, output.OneLine(describeDataMove(ctx, api, m)))
		for _, warning := range m.Warnings {
			_, _ = fmt.Fprintln(w, "  warning:", output.OneLine(warning.Message))
		}
	}
}

func describeDataMove(ctx context.Context, api *client.Client, m model.ProjectMove) string {
	name := cmp.Or(m.Project, "instance "+string(m.Instance))
	isStopped := false
	if m.Instance != "" {
		if i, err := api.Instance(ctx, m.Instance); err == nil {
			name, isStopped = "instance "+i.Name, i.Status == model.Stopped && !i.Resumes
			isStopped = isStopped || i.ReasonCode == model.BecauseMountsUnknown
		}
	}
	if m.Status == model.MoveFailed {
		return name + " cannot move now: " + m.StatusReason
	}
	var volumes, replicas []string
	for _, v := range m.Volumes {
		if v.Size != nil {
			v.Name += " (" + phrase.Size(*v.Size) + ")"
		}
		volumes = append(volumes, v.Name)
	}
	if isStopped {
		return fmt.Sprintf("%s moves to %s with %s, and stays stopped", name, m.To, strings.Join(volumes, ", "))
	}
	for _, r := range m.Replicas {
		replicas = append(replicas, r.Name)
	}
	return fmt.Sprintf("%s moves to %s with %s; %s will be down for a restart and the copy of the last changes",
		name, m.To, strings.Join(volumes, ", "), cmp.Or(strings.Join(replicas, ", "), "it"))
}
