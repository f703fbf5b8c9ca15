package inspect

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const topLong = `Show resource usage, highest CPU first. On a terminal, the list is updated until you
press Ctrl-C; otherwise it is printed once. CPU is in percent of one core, averaged over
the last few seconds. The figures change with each heartbeat of an agent.`

const instanceTopLong = topLong + `

The disk usage covers an instance's own disk, without its volumes. It is measured every
few minutes, and less often for large disks. If several instances have the same name,
replicas are shown as PROJECT/NAME.`

const nodeTopLong = topLong + `

The columns CPU and MEMORY cover the whole machine, including muster and other programs.
RESERVED is what the node's instances have reserved, and OF is the most that instances
can reserve there.`

// topFlags are the flags that `instance top` and `node top` share.
type topFlags struct {
	once     bool
	interval time.Duration
}

func (f *topFlags) declare(c *cobra.Command) {
	c.Flags().BoolVar(&f.once, "once", false, "print once, even on a terminal")
	c.Flags().DurationVar(&f.interval, "interval", 5*time.Second, "time between updates")
}

// InstanceTopCommand returns `muster instance top`.
func InstanceTopCommand(cli *kit.CLI) *cobra.Command {
	var flags topFlags
	var node string
	c := &cobra.Command{
		Use:   "top",
		Short: "Show CPU, memory and disk usage of instances",
		Long:  instanceTopLong,
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter := &model.InstanceFilter{
				NodeID: flagvalue.NilIfEmpty(node), Status: []model.InstanceStatus{model.Running, model.Stopping},
			}
			var names instanceNames
			return printTop(c.Context(), cli, flags, func(
				ctx context.Context, api *client.Client,
			) (any, func(io.Writer), error) {
				usages, err := kit.Collect(api.InstanceUsages(ctx, filter))
				if err == nil && cli.Format == output.AsTable {
					_ = names.addProjects(ctx, api, usages) // the table works without projects
				}
				slices.SortStableFunc(usages,
					func(a, b *client.InstanceUsage) int { return cmp.Compare(busy(b.Usage), busy(a.Usage)) })
				return usages, func(w io.Writer) { printInstanceUsages(cli, w, usages) }, err
			})
		},
	}
	flags.declare(c)
	c.Flags().StringVar(&node, "node", "", "only instances on this `NODE`, by id or uid")
	return c
}

// NodeTopCommand returns `muster node top`.
func NodeTopCommand(cli *kit.CLI) *cobra.Command {
	var flags topFlags
	c := &cobra.Command{
		Use:   "top",
		Short: "Show CPU and memory usage of nodes",
		Long:  nodeTopLong,
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return printTop(c.Context(), cli, flags, func(
				ctx context.Context, api *client.Client,
			) (any, func(io.Writer), error) {
				usages, err := kit.Collect(api.NodeUsages(ctx, nil))
				slices.SortStableFunc(usages,
					func(a, b *client.NodeUsage) int { return cmp.Compare(busy(b.Usage), busy(a.Usage)) })
				return usages, func(w io.Writer) { printNodeUsages(cli, w, usages) }, err
			})
		},
	}
	flags.declare(c)
	return c
}

// busy returns the sort key: CPU usage, or -1 if it is unknown.
func busy(u *model.Usage) float64 {
	if u == nil {
		return -1
	}
	return u.CPUPercent
}

// look reads the usage and returns how to print it.
type look func(context.Context, *client.Client) (any, func(io.Writer), error)

// printTop prints the usage once, or repeatedly on a terminal.
func printTop(ctx context.Context, cli *kit.CLI, flags topFlags, look look) error {
	if flags.interval <= 0 {
		return exit.UsageError("--interval %s has to be above 0s; use for example 5s", flags.interval)
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	again := cli.Format == output.AsTable && !flags.once && output.IsTerminal(cli.Std.Out)
	ticks := time.NewTicker(flags.interval)
	defer ticks.Stop()
	for {
		value, print, err := look(ctx, api)
		switch {
		case again && ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case !again:
			return cli.PrintResult(value, print)
		}
		// The screen is written at once, to avoid flicker.
		var screen bytes.Buffer
		screen.WriteString("\x1b[H\x1b[2J")
		print(&screen)
		if _, err := cli.Std.Out.Write(screen.Bytes()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks.C:
		}
	}
}

func printInstanceUsages(cli *kit.CLI, w io.Writer, usages []*client.InstanceUsage) {
	t := &output.Table{Paint: cli.Painter()}
	t.AddRow("ID", "NAME", "NODE", "CPU", "OF", "MEMORY", "PEAK", "OF", "DISK", "MEASURED", "OF")
	for _, u := range usages {
		node := ""
		if u.Node != nil {
			node = string(u.Node.ID)
		}
		cpu, memory, peak := used(u.Usage)
		disk, measured := usedDisk(u.Usage)
		t.AddRow(string(u.ID), u.Name, node, cpu, fmt.Sprintf("%d%%", u.CPULimit),
			memory, peak, fmt.Sprintf("%d MiB", u.MemLimitMB),
			disk, measured, describe.DiskLimit(u.DiskLimitMB))
	}
	t.Print(w)
}

func printNodeUsages(cli *kit.CLI, w io.Writer, usages []*client.NodeUsage) {
	t := &output.Table{Paint: cli.Painter()}
	t.AddRow("ID", "STATUS", "INSTANCES", "CPU", "RESERVED", "OF", "MEMORY", "RESERVED", "OF")
	for _, u := range usages {
		cpu, memory, _ := used(u.Usage)
		t.AddRow(
			string(u.ID), string(u.Status), strconv.Itoa(u.Allocated.Instances),
			cpu, fmt.Sprintf("%d%%", u.Allocated.CPUPercent), fmt.Sprintf("%d%%", 100*u.CPUCount),
			memory, fmt.Sprintf("%d MiB", u.Allocated.MemoryMB), fmt.Sprintf("%d MiB", u.MemoryMB),
		)
	}
	t.Print(w)
}

// usedDisk formats the measured disk usage and the age of the measurement.
func usedDisk(u *model.Usage) (disk, measured string) {
	if u == nil || u.DiskMB == nil || u.DiskAt == nil {
		return "", ""
	}
	return fmt.Sprintf("%d MiB", *u.DiskMB), output.FormatSince(time.Now(), u.DiskAt)
}

// used formats CPU and memory usage; unknown values are empty.
func used(u *model.Usage) (cpu, memory, peak string) {
	if u == nil {
		return "", "", ""
	}
	if u.MemoryPeakMB != nil {
		peak = fmt.Sprintf("%d MiB", *u.MemoryPeakMB)
	}
	return fmt.Sprintf("%.1f%%", u.CPUPercent), fmt.Sprintf("%d MiB", u.MemoryMB), peak
}
