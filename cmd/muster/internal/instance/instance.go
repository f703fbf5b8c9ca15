package instance

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster instance`.
func Command(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("instance", "Instances: systemd-nspawn containers on the nodes",
		launchCommand(cli), instanceListCommand(cli), instanceShowCommand(cli),
		verbCommand(cli, verb{
			use: "start", short: "Start an instance that is STOPPED or FAILED", goal: await.InstanceRunning,
			call: (*client.Client).StartInstance,
		}),
		verbCommand(cli, verb{
			use: "stop", short: "Stop an instance; it keeps its id and its disk", goal: await.InstanceStopped,
			call: (*client.Client).StopInstance,
		}),
		verbCommand(cli, verb{
			use: "restart", short: "Stop an instance and start it again", goal: await.InstanceRunning,
			call: (*client.Client).RestartInstance,
		}),
		terminateCommand(cli),
		verbCommand(cli, verb{
			use: "rescue", short: "Restart an instance once without its programs, to repair it",
			goal: await.InstanceRunning,
			call: (*client.Client).RescueInstance,
		}),
		cloneCommand(cli), moveCommand(cli), recoverCommand(cli),
		updateCommand(cli), instanceLabelCommand(cli), instanceAdoptCommand(cli),
	)
	cli.SetCompletion("INSTANCE", completeInstances)
	cli.SetCompletion("INSTANCE...", completeInstances)
	cli.SetCompletion("TYPE", kit.CompleteWords(spec.InstanceTypes()...))
	cli.SetCompletionIn(c, "STATUS", kit.CompleteWords(model.InstanceStatuses()...))
	cli.SetCompletionIn(c, "--filter", newFilterFlags().CompleteTerms)
	return c
}

// verb is a command that changes the state of one instance.
type verb struct {
	use, short string
	goal       await.InstanceGoal
	call       verbCall
}

type verbCall func(*client.Client, context.Context, model.InstanceID) (*client.Instance, error)

func verbCommand(cli *kit.CLI, v verb) *cobra.Command {
	var w kit.WaitFlags
	var yes bool
	c := &cobra.Command{
		Use: v.use + " INSTANCE", Short: v.short, Args: kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			call := v.call
			if v.goal == await.InstanceRunning {
				call = withMountWarnings(cli, yes, call)
			}
			instance, err := call(api, c.Context(), model.InstanceID(args[0]))
			if err != nil {
				return err
			}
			return finishInstance(c.Context(), cli, api, instance, newWait(w, v.goal))
		},
	}
	w.Declare(c.Flags())
	if v.goal == await.InstanceRunning {
		c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask if the mounts may be outdated after a restore of the server")
	}
	return c
}

func instanceListCommand(cli *kit.CLI) *cobra.Command {
	which, watch := newFilterFlags(), false
	c := &cobra.Command{
		Use:   "list",
		Short: "List instances",
		Long: "List instances, oldest first. Terminated instances appear only with --status TERMINATED,\n" +
			"and by default only for one hour after their termination." + kit.WatchHelp,
		Args: kit.ExactArgs(0, "no arguments"),
		Example: "  muster instance list --filter status=RUNNING,label.app=web\n" +
			"  muster instance list --node web-1 --watch",
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.BuildFilter()
			if err != nil {
				return err
			}
			if len(filter.Status) == 0 {
				filter.Status = slices.DeleteFunc(model.InstanceStatuses(),
					func(s model.InstanceStatus) bool { return s == model.Terminated })
			}
			return instanceListing(cli).Print(c.Context(), cli, filter, watch)
		},
	}
	which.Declare(c.Flags())
	kit.DeclareWatchFlag(c.Flags(), &watch)
	return c
}

func instanceListing(cli *kit.CLI) kit.Listing[client.Instance, model.InstanceFilter] {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 2, 5}}
	t.AddRow("ID", "NAME", "STATUS", "TYPE", "NODE", "ADDR", "IMAGE", "AGE", "REASON")
	return kit.Listing[client.Instance, model.InstanceFilter]{
		Table:  t,
		Widest: map[int]string{2: string(model.Terminated) + kit.GoneMark},
		AddRow: addInstance,
		All:    (*client.Client).AllInstances,
		Watch:  (*client.Client).WatchInstances,
		Object: func(e client.Event) *client.Instance { return e.Instance },
	}
}

// addInstance adds a row for an instance; note is appended to its status.
func addInstance(t *output.Table, i *client.Instance, note string) {
	t.AddRow(
		string(i.ID), kit.QualifiedName(i.Project, i.Name), string(i.Status)+note, string(i.Type), output.NodeOf(i),
		i.Addr, i.BaseImage, phrase.Ago(time.Now(), i.CreatedAt),
		cmp.Or(output.Trouble(i.Severity, i.Reason), i.StatusReason),
	)
	t.ShowSeverity(i.Severity, 2)
}

func instanceShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show INSTANCE", Short: "Show the status and settings of an instance",
		Args: kit.ExactArgs(1, kit.InstanceArgument),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			instance, err := api.LatestInstance(c.Context(), model.InstanceID(args[0]))
			if err != nil {
				return err
			}
			domains, err := api.InstanceHosts(c.Context(), instance.ID)
			if err != nil {
				return err
			}
			return printWithDomains(cli, instance, domains, printInstance)
		}),
	}
}

func printInstance(cli *kit.CLI, w io.Writer, i *client.Instance) {
	shown := []string{"id", string(i.ID), "name", i.Name, "project", i.Project}
	shown = append(
		shown,
		"status", string(i.Status), "reason", i.StatusReason,
		"problem", output.Trouble(i.Severity, i.Reason),
		"desired", string(i.Desired), "node", output.NodeOf(i), "address", i.Addr,
		"type", formatSize(i.Type, i.CPULimit, i.MemLimitMB),
		"image", describe.ImageName(i.BaseImage, i.ImageDigest), "entrypoint", output.QuoteCommand(i.Entrypoint),
		"command", output.QuoteCommand(i.Command), "capabilities", strings.Join(i.Capabilities, ", "),
		"root inside", describeRoot(i), "environment", strings.Join(i.EnvNames, ", "),
		"labels", output.FormatPairs(i.Labels), "node selector", output.FormatPairs(i.NodeSelector),
		"volumes", describe.Mounts(i.Volumes), "disk limit", describe.DiskLimit(i.DiskLimitMB),
		"machine", i.Machine, "generation", strconv.FormatInt(i.Generation, 10), "pid", output.FormatOptionalInt(i.PID),
		"exit code", output.FormatOptionalInt(i.ExitCode), "created", i.CreatedAt.Format(time.RFC3339),
		"started", output.FormatOptionalTime(i.StartedAt),
		"ended", output.FormatOptionalTime(i.EndedAt), "waits until", output.FormatOptionalTime(i.QueueDeadline),
		"drains until", output.FormatOptionalTime(i.DrainUntil), "revision", strconv.FormatInt(i.Revision, 10),
	)
	output.PrintFields(w, cli.Painter(), append(shown, settingFields(i)...)...)
	if i.Output != "" {
		_, _ = fmt.Fprintf(w, "output:\n%s\n", strings.TrimRight(output.ReplaceControls(i.Output, "\n\t"), "\n"))
	}
}

// describeRoot says what root in an instance is on its node.
func describeRoot(i *client.Instance) string {
	switch {
	case i.UserNamespace:
		return "unprivileged on the node (user namespace)"
	case slices.Contains(i.Capabilities, "SYS_ADMIN"):
		return "user 0 of the node, and can leave the instance"
	}
	return "user 0 of the node, limited to its capabilities"
}
