package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const drainLong = `Empty a node, for example before you reboot it. The node is cordoned, so that it
receives no new instances, and the replicas of apps move to other nodes. Each replica
stops only after its replacement is healthy and in the discovery feed.

Instances outside apps, and replicas that cannot move, keep running until they exit.
With --deadline, muster stops them when that time has passed.

Volumes tie their projects and persistent instances to the node. With --move-data, those
move too, one at a time. Each is down while muster copies the last changes of its
volumes and restarts it. To see what would move, add --plan.`

// dataPatience is the default of --wait-timeout with --move-data, because a copy can take hours.
const dataPatience = 24 * time.Hour

func nodeDrainCommand(cli *kit.CLI) *cobra.Command {
	var in model.DrainNodeInput
	var deadline time.Duration
	var w kit.WaitFlags
	var plan, yes bool
	c := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move the replicas of apps away from a node, and wait for its other instances",
		Long:  drainLong,
		Args:  kit.ExactArgs(1, "a node's id or uid"),
		Example: "  muster node drain web-1 --plan\n  muster node drain web-1 --move-data --wait\n" +
			"  muster node uncordon web-1   # cancels the drain",
		RunE: func(c *cobra.Command, args []string) error {
			in.ID = args[0]
			if plan && in.MoveData {
				return planDataMoves(c.Context(), cli, in.ID, c.Flags().Changed("deadline"))
			}
			if plan {
				return planDrain(c.Context(), cli, in.ID, c.Flags().Changed("deadline"))
			}
			if c.Flags().Changed("deadline") {
				in.Deadline = &deadline
			}
			if in.MoveData && !c.Flags().Changed("wait-timeout") {
				w.Timeout = max(w.Timeout, dataPatience)
			}
			return drainNode(c.Context(), cli, in, w, yes)
		},
	}
	c.Flags().DurationVar(&deadline, "deadline", 0,
		"time after which the remaining instances are stopped; 0s: stop them now; if unset, they keep running")
	c.Flags().StringVar(&in.Reason, "reason", "", "reason to record in the change log")
	c.Flags().BoolVar(&plan, "plan", false, "print what would move where and what cannot move, and change nothing")
	c.Flags().BoolVar(&in.MoveData, "move-data", false, "move projects and persistent instances with their volumes too")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "with --move-data: do not ask to confirm the downtime")
	w.Declare(c.Flags())
	return c
}

func drainNode(ctx context.Context, cli *kit.CLI, in model.DrainNodeInput, w kit.WaitFlags, yes bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if in.MoveData {
		if err := confirmDataMoves(ctx, cli, api, in.ID, yes); err != nil {
			return err
		}
	}
	n, err := api.DrainNode(ctx, in)
	if err != nil {
		return err
	}
	moves, _ := api.PlanDrain(ctx, string(n.UID)) // it only adds a warning
	if in.MoveData {
		moves = slices.DeleteFunc(moves, func(m model.Move) bool { return m.StaysForVolume() })
	}
	for _, m := range moves {
		isUnexpected := m.App != "" || m.Instance == "" || in.MoveData
		if isUnexpected && m.Action == model.MoveStay {
			cli.Notify("%s cannot move: %s", qualifiedName(m), output.OneLine(m.Reason))
		} else if m.Action != model.MoveStay && m.Reason != "" {
			cli.Notify("%s: %s", qualifiedName(m), output.OneLine(m.Reason))
		}
	}
	offerDataMoves(cli, string(n.ID), moves)
	if w.Wanted {
		if n, err = awaitDrained(ctx, cli, api, n, w.Timeout); err != nil {
			return err
		}
	}
	return cli.PrintResult(n, func(out io.Writer) { nodeListing(cli).PrintTable(out, n) })
}

// qualifiedName adds the project to the name of a replica, which other projects may use too.
func qualifiedName(m model.Move) string {
	if m.Instance == "" {
		return m.Name
	}
	project, _ := path.Split(m.App)
	return project + m.Name
}

func planDrain(ctx context.Context, cli *kit.CLI, id string, hasDeadline bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	moves, err := api.PlanDrain(ctx, id)
	if err != nil {
		return err
	}
	defer offerDataMoves(cli, id, moves) // below the table
	return cli.PrintResult(moves, func(w io.Writer) {
		if len(moves) == 0 {
			_, _ = fmt.Fprintf(w, "no instance runs on %s\n", output.OneLine(id))
			return
		}
		t := &output.Table{Whole: []int{0, 1, 2, 3, 4, 5}}
		t.AddRow("INSTANCE", "NAME", "APP", "ACTION", "TO", "REASON")
		for _, m := range moves {
			t.AddRow(string(m.Instance), m.Name, m.App, string(m.Action), string(m.Node), m.Reason)
		}
		t.Print(w)
		if hasDeadline {
			_, _ = fmt.Fprintln(w, "whatever stays, or has not moved by the deadline, is stopped then")
		}
	})
}

// offerDataMoves names --move-data if volumes keep anything on a node.
func offerDataMoves(cli *kit.CLI, node string, moves []model.Move) {
	if slices.ContainsFunc(moves, func(m model.Move) bool { return m.StaysForVolume() }) {
		cli.Notify("to move the volumes too, with a short downtime, run muster node drain %s --move-data",
			output.OneLine(node))
	}
}

const nodeRemoveLong = `Remove a node from the cluster. If the node is HEALTHY, the command first moves the
replicas of apps to other nodes, and waits until they have moved.

The cluster loses the node's volumes, and the instances that remain on it become LOST. If
there are any, the server refuses the removal until you accept the risk NODE_IN_USE.

The node's agent cannot join again. To free the node's name for a reinstalled machine,
run muster node forget afterwards.`

// removePatience limits the wait of node remove for replicas to move.
const removePatience = 30 * time.Minute

func nodeRemoveCommand(cli *kit.CLI) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use: "remove NODE", Short: "Remove a node from the cluster; its instances become LOST", Long: nodeRemoveLong,
		Args:        kit.ExactArgs(1, "a node's id or uid"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			remove := func(api *client.Client, ctx context.Context) (*client.Node, error) {
				send := api.RetireNode
				if force {
					send = api.RemoveNode
					cli.Consent.Accept(model.WarnNodeInUse)
				}
				n, err := send(ctx, args[0])
				if err != nil || force {
					return n, err
				}
				return awaitRemoval(ctx, cli, api, n)
			}
			return kit.PrintQuery(c.Context(), cli, remove, printNodeEnd)
		},
	}
	c.Flags().BoolVar(&force, "force", false,
		"remove the node at once, without moving replicas first, and accept the loss of its volumes and instances")
	return c
}

// awaitRemoval waits until the replicas of a node have moved, and the server has removed the node.
func awaitRemoval(ctx context.Context, cli *kit.CLI, api *client.Client, n *client.Node) (*client.Node, error) {
	if n.Status == model.Removed {
		return n, nil
	}
	cli.Notify("moving the replicas of %s first; muster node uncordon %[1]s cancels the removal", n.ID)
	for deadline := time.Now().Add(removePatience); time.Now().Before(deadline); {
		if !delay.Sleep(ctx, kit.JobPollInterval) {
			return nil, ctx.Err()
		}
		switch now, err := api.Node(ctx, string(n.UID)); {
		case model.CodeOf(err) == model.NotFound:
			n.Status, n.StatusReason, n.Drain = model.Removed, "removed after its replicas had moved", nil
			return n, nil
		case err != nil && model.CodeOf(err) != model.Unavailable:
			return nil, err
		case err == nil && now.Status == model.Pruned:
			return nil, &exit.WaitError{Text: fmt.Sprintf(
				"%s was pruned before its replicas had moved; if it is gone for good, run muster node forget %[1]s",
				n.ID)}
		case err == nil && (now.Drain == nil || !now.Drain.Removes):
			return nil, &exit.WaitError{Text: fmt.Sprintf("the removal of %s was cancelled", n.ID)}
		}
	}
	return nil, &exit.WaitError{Text: fmt.Sprintf(
		"%s still has replicas after %s; the removal continues, see muster app list",
		n.ID, output.FormatDuration(removePatience))}
}

// drainText describes the progress of a drain; empty if there is none.
func drainText(d *client.Drain) string {
	switch {
	case d == nil:
		return ""
	case d.DataFailure != "":
		return "some data stays: " + d.DataFailure
	case d.Done != nil:
		return "done at " + output.FormatOptionalTime(d.Done) + "; muster node uncordon allows new instances again"
	case d.Removes:
		return "until its replicas have moved; then the node is removed"
	case d.Deadline == nil:
		return "until nothing runs, since " + d.Since.Format(time.RFC3339)
	case d.Stopping:
		return "stopping what still runs: its deadline was " + output.FormatOptionalTime(d.Deadline)
	default:
		return "until nothing runs, at most until " + output.FormatOptionalTime(d.Deadline) + ", since " +
			d.Since.Format(time.RFC3339)
	}
}

// awaitDrained waits until no instance runs on the node, the drain is cancelled or the time is up. It prints each step.
func awaitDrained(
	ctx context.Context, cli *kit.CLI, api *client.Client, n *client.Node, timeout time.Duration,
) (*client.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	uid, reported := n.UID, false
	each := func(e client.Event) error {
		if e.Node == nil || e.Node.UID != uid {
			return nil
		}
		n = e.Node
		isLate := n.Drain != nil && n.Drain.Stopping && n.Drain.Deadline != nil
		switch {
		case e.Type == model.EventChange:
			_, _ = fmt.Fprintf(cli.Std.Err, "%s: %s\n", n.ID, output.OneLine(e.Reason))
		case isLate && n.Drain.Done == nil && !reported: // its change was not watched
			reported = true
			_, _ = fmt.Fprintf(cli.Std.Err, "%s: the drain's deadline has passed: stopping the remaining instances\n",
				n.ID)
		}
		isGone := e.Left || n.Status == model.Pruned
		if isGone || n.Drain == nil || n.Drain.Done != nil || n.Drain.DataFailure != "" {
			return kit.ErrDecided
		}
		return nil
	}
	err := api.WatchNodes(ctx, nil, client.WatchOptions{}, each)
	err = kit.PollNode(api, uid).ContinueWait(ctx, err, each)
	switch {
	case n.Drain != nil && n.Drain.DataFailure != "":
		return n, &exit.WaitError{Text: n.Drain.DataFailure + "; correct that, and drain the node again"}
	case errors.Is(err, kit.ErrDecided) && n.Drain != nil && n.Drain.Done != nil:
		return n, nil
	case errors.Is(err, kit.ErrDecided):
		return n, &exit.WaitError{
			Text: fmt.Sprintf("the drain of %s was cancelled; to continue, drain the node again", n.ID),
		}
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return n, &exit.WaitError{Text: fmt.Sprintf(
			"%s is not drained after %s; the operation continues, see muster node show "+
				"%s", n.ID, output.FormatDuration(timeout), n.ID)}
	}
	return n, err
}

// uncordonNode also names the instances that have stopped during a drain, because nothing starts them again.
func uncordonNode(ctx context.Context, cli *kit.CLI, api *client.Client, id string) (*client.Node, error) {
	before, _ := api.Node(ctx, id) // it only adds a note
	n, err := api.UncordonNode(ctx, id)
	if err != nil || before == nil || before.Drain == nil {
		return n, err
	}
	for i, err := range api.AllInstances(ctx, &model.InstanceFilter{NodeID: &id}) {
		if err != nil {
			break
		}
		staysStopped := i.Desired == model.WantStopped && !i.Resumes
		wasStoppedBefore := i.EndedAt != nil && i.EndedAt.Before(before.Drain.Since)
		if staysStopped && !wasStoppedBefore && !isReplica(ctx, api, i.ID) {
			cli.Notify("%s stays stopped after the drain: run muster instance start %s", output.OneLine(i.Name), i.ID)
		}
	}
	return n, nil
}

func isReplica(ctx context.Context, api *client.Client, id model.InstanceID) bool {
	for s, err := range api.AllServices(ctx, &model.ServiceFilter{InstanceID: &id}) {
		if err != nil || s.Replica != nil {
			return err == nil
		}
	}
	return false
}
