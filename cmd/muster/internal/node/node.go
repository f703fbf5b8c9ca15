package node

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster node`.
func Command(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("node", "Nodes: the machines of the cluster",
		nodeListCommand(cli), nodeShowCommand(cli), nodeCordonCommand(cli), nodeUncordonCommand(cli),
		nodeDrainCommand(cli),
		nodeRecoverCommand(cli), nodeLabelCommand(cli), nodeRemoveCommand(cli), nodeForgetCommand(cli))
	cli.SetCompletion("NODE", completeNodes)
	cli.SetCompletion("ROLE", kit.CompleteWords(model.NodeRoles()...))
	cli.SetCompletionIn(c, "STATUS", kit.CompleteWords(listedNodeStatuses()...))
	cli.SetCompletionIn(c, "--filter", newFilterFlags().CompleteTerms)
	return c
}

func nodeListCommand(cli *kit.CLI) *cobra.Command {
	which, watch := newFilterFlags(), false
	c := &cobra.Command{
		Use:     "list",
		Short:   "List nodes",
		Long:    "List nodes, sorted by id." + kit.WatchHelp,
		Args:    kit.ExactArgs(0, "no arguments"),
		Example: "  muster node list --filter status=UNHEALTHY,label.zone=a\n  muster node list --watch",
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.BuildFilter()
			if err != nil {
				return err
			}
			return nodeListing(cli).Print(c.Context(), cli, filter, watch)
		},
	}
	which.Declare(c.Flags())
	kit.DeclareWatchFlag(c.Flags(), &watch)
	return c
}

func nodeListing(cli *kit.CLI) kit.Listing[client.Node, model.NodeFilter] {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("ID", "STATUS", "ADDR", "INSTANCES", "CPU FREE", "MEMORY FREE", "IMAGES", "LAST SEEN", "CONDITIONS")
	return kit.Listing[client.Node, model.NodeFilter]{
		Table:  t,
		Widest: map[int]string{1: string(model.Unhealthy)},
		AddRow: func(t *output.Table, n *client.Node, note string) { addNode(cli, t, n, note) },
		All:    (*client.Client).AllNodes,
		Watch:  (*client.Client).WatchNodes,
		Object: func(e client.Event) *client.Node { return e.Node },
	}
}

// addNode adds a row for a node; note is appended to its status.
func addNode(cli *kit.CLI, t *output.Table, n *client.Node, note string) {
	t.AddRow(
		string(n.ID), nodeStatus(n)+note, cli.ShownAddress(n.Addr), strconv.Itoa(n.Allocated.Instances),
		fmt.Sprintf("%d%%%s", n.Free.CPUPercent, overcommitNote(n)), fmt.Sprintf("%d MiB", n.Free.MemoryMB),
		strings.Join(n.Images, " "), output.FormatSince(time.Now(), n.LastSeen), conditionCodes(n),
	)
	t.ShowSeverity(n.Severity, 1)
}

// overcommitNote explains why a node with two cores can have 400 % of free CPU: the server's --cpu-overcommit lets
// instances reserve more than the node has. It returns "" if the server doesn't overcommit.
func overcommitNote(n *client.Node) string {
	reservable, physical := n.Free.CPUPercent+n.Allocated.CPUPercent, 100*n.CPUCount
	if n.Free.CPUPercent <= 0 || physical == 0 || reservable <= physical {
		return ""
	}
	return fmt.Sprintf(" (%.3gx overcommit)", float64(reservable)/float64(physical))
}

// nodeStatus returns the status, with a mark for degraded, cordoned, drained and storage nodes.
func nodeStatus(n *client.Node) string {
	switch {
	case n.Drain != nil && n.Drain.Done != nil:
		return string(n.Status) + " (drained)"
	case n.Drain != nil:
		return string(n.Status) + " (draining)"
	case !n.Schedulable && n.Status != model.Pruned && n.Status != model.Removed:
		return string(n.Status) + " (cordoned)"
	case n.Status == model.Healthy && slices.ContainsFunc(n.Conditions, describe.DegradesNode):
		return string(n.Status) + " (degraded)"
	case n.Role == model.Storage:
		return string(n.Status) + " (storage)"
	}
	return string(n.Status)
}

func nodeShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show NODE", Short: "Show a node, by id or uid", Args: kit.ExactArgs(1, "a node's id or uid"),
		RunE: func(c *cobra.Command, args []string) error {
			return showNode(c.Context(), cli, args[0])
		},
	}
}

func nodeCordonCommand(cli *kit.CLI) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use: "cordon NODE", Short: "Stop placing new instances on a node", Args: kit.ExactArgs(1, "a node's id or uid"),
		Long: `Stop placing new instances on a node. The instances that it already has keep running; to
move the replicas of apps away, use muster node drain. To allow new instances again, run
muster node uncordon.`,
		RunE: func(c *cobra.Command, args []string) error {
			cordon := func(api *client.Client, ctx context.Context) (*client.Node, error) {
				return api.CordonNode(ctx, args[0], reason)
			}
			return kit.PrintQuery(c.Context(), cli, cordon,
				func(w io.Writer, n *client.Node) { nodeListing(cli).PrintTable(w, n) })
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record in the change log")
	return c
}

func nodeUncordonCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "uncordon NODE",
		Short: "Allow new instances on a node again, and cancel its drain",
		Args:  kit.ExactArgs(1, "a node's id or uid"),
		RunE: func(c *cobra.Command, args []string) error {
			uncordon := func(api *client.Client, ctx context.Context) (*client.Node, error) {
				return uncordonNode(ctx, cli, api, args[0])
			}
			return kit.PrintQuery(c.Context(), cli, uncordon,
				func(w io.Writer, n *client.Node) { nodeListing(cli).PrintTable(w, n) })
		},
	}
}

func nodeForgetCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "forget NODE",
		Short: "Delete a removed or lost node, with its keys and instances",
		Args:  kit.ExactArgs(1, "a node's uid, or its id"),
		Long: `Delete the record of a node that is lost or was removed, so that a reinstalled machine
can join under the same name. The node's access keys are revoked.

Its persistent instances become LOST, so that you can still restore them from their
backups with muster node recover. Its other instances are terminated.

A node that was not removed may return. If it has volumes or running instances, the
server refuses until you accept the risk NODE_IN_USE.`,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			forget := func(api *client.Client, ctx context.Context) (*client.Node, error) {
				return api.ForgetNode(ctx, args[0])
			}
			return kit.PrintQuery(c.Context(), cli, forget, printNodeEnd)
		},
	}
}

// printNodeEnd prints a node that is in no list any more. n is nil if only keys were left of the node.
func printNodeEnd(w io.Writer, n *client.Node) {
	if n == nil {
		_, _ = fmt.Fprintln(w, "only access keys of this node were left; they are revoked now")
		return
	}
	_, _ = fmt.Fprintf(w, "%s: %s\n", n.ID, output.OneLine(n.StatusReason))
}

func printNode(cli *kit.CLI, w io.Writer, n *client.Node) {
	shown := []string{
		"id", string(n.ID), "uid", string(n.UID), "status", string(n.Status),
		"since", n.StatusSince.Format(time.RFC3339), "reason", n.StatusReason,
	}
	shown = append(
		shown,
		"problem", output.Trouble(n.Severity, n.Reason),
		"schedulable", strconv.FormatBool(n.Schedulable), "drain", drainText(n.Drain),
		"role", string(n.Role), "hostname", n.Hostname,
		"agent", fmt.Sprintf("%s port %d, version %s, incarnation %d", n.Addr, n.Port, n.Version, n.Incarnation),
		"last seen", output.FormatSince(time.Now(), n.LastSeen), "registered", n.RegisteredAt.Format(time.RFC3339),
		"offers", fmt.Sprintf("%d CPUs, %d MiB", n.CPUCount, n.MemoryMB),
		"allocated", fmt.Sprintf("%d%% CPU, %d MiB by %s", n.Allocated.CPUPercent,
			n.Allocated.MemoryMB, output.FormatCount(n.Allocated.Instances, "instance")),
		"free", fmt.Sprintf("%d%% CPU%s, %d MiB", n.Free.CPUPercent, overcommitNote(n), n.Free.MemoryMB),
		"network", n.Subnet, "images", strings.Join(n.Images, ", "), "volumes", describe.NodeVolumes(n.Volumes),
		"bind mounts", strings.Join(n.HostPaths, ", "), "labels", output.FormatPairs(n.Labels),
		"features", strings.Join(n.Features, ", "),
		"revision", strconv.FormatInt(n.Revision, 10),
	)
	output.PrintFields(w, cli.Painter(), shown...)
	describe.PrintConditions(cli, w, n.Conditions)
}

// showNode prints a node, and for people also its paths to other nodes.
func showNode(ctx context.Context, cli *kit.CLI, id string) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	n, err := api.Node(ctx, id)
	if err != nil {
		return err
	}
	paths, err := api.NodePaths(ctx, string(n.UID))
	if err != nil {
		return err
	}
	return cli.PrintResult(n, func(w io.Writer) {
		printNode(cli, w, n)
		var fields []string
		for _, p := range paths {
			fields = append(fields, "path to "+string(p.To), p.Text)
		}
		if len(fields) > 0 {
			_, _ = fmt.Fprintln(w)
			output.PrintFields(w, cli.Painter(), fields...)
		}
	})
}
