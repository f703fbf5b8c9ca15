package instance

import (
	"context"
	"math"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/logs"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// logRetryPause is the time between attempts to open a log while the server has too many readers.
const logRetryPause = 500 * time.Millisecond

// ephemeralFlags are the flags of a launch whose instance runs only once.
type ephemeralFlags struct {
	ephemeral, attach bool
	maxLifetime       time.Duration
}

func (e *ephemeralFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&e.ephemeral, "ephemeral", false, "run the command once, and terminate the instance when it ends")
	f.DurationVar(&e.maxLifetime, "max-lifetime", 0,
		"with --ephemeral: terminate the instance this long after a node has taken it")
	f.BoolVar(&e.attach, "attach", false, "with --ephemeral: print the output, and exit with the command's exit code")
}

func (e *ephemeralFlags) applyTo(f *pflag.FlagSet, in *model.LaunchInstanceInput) error {
	if f.Changed("ephemeral") {
		in.Ephemeral = e.ephemeral
	}
	if f.Changed("max-lifetime") {
		in.MaxLifetime = &e.maxLifetime
	}
	switch {
	case !e.attach:
		return nil
	case !in.Ephemeral:
		return exit.UsageError("--attach needs --ephemeral; for another instance, use muster logs --follow")
	case in.IfMissing:
		return exit.UsageError("--attach must launch its own instance, which Ctrl-C terminates; leave out --if-missing")
	}
	return nil
}

// IsAttached reports whether a command is a launch with --attach. Its exit codes are those of the instance's command.
func IsAttached(c *cobra.Command) bool {
	isAttached, _ := c.Flags().GetBool("attach") // false for a command without the flag
	return isAttached && c.CommandPath() == "muster instance launch"
}

// attach prints the output of an ephemeral instance until its command has ended, and returns the command's exit code
// as an error. If ctx ends first, attach terminates the instance.
func attach(ctx context.Context, cli *kit.CLI, api *client.Client, instance *client.Instance) error {
	if instance.Status == model.Pending {
		cli.Notify("%s waits for a node", instance.ID)
	}
	ended, err := followToEnd(ctx, cli, api, instance)
	switch {
	case ctx.Err() != nil:
		return terminateInterrupted(context.WithoutCancel(ctx), cli, api, instance.ID)
	case err != nil:
		cli.Notify("%s may still run; see muster instance show %[1]s", instance.ID)
		return err
	case ended.ExitCode == nil:
		cli.Notify("%s has no exit code: %s", ended.ID, output.OneLine(ended.StatusReason))
		return exit.Status(exit.ExecFailed)
	case *ended.ExitCode != exit.OK:
		return exit.Status(*ended.ExitCode)
	}
	return nil
}

// followToEnd prints the output of an ephemeral instance, and returns the instance after its end. If the output cannot
// be read, the exit code still matters, so followToEnd then only waits.
//
// It waits for the removal of the container only if the instance has volumes, which the next command may want to remove.
func followToEnd(
	ctx context.Context, cli *kit.CLI, api *client.Client, instance *client.Instance,
) (*client.Instance, error) {
	if err := printOutput(ctx, cli, api, instance.ID); err != nil && ctx.Err() == nil {
		cli.Notify("the output of %s cannot be shown: %s", instance.ID, output.OneLine(err.Error()))
	}
	if present, err := api.Instance(ctx, instance.ID); err == nil && present.EndedAt != nil {
		if present.Status == model.Terminated || len(present.Volumes) == 0 {
			return present, nil
		}
	}
	forever := &await.InstanceWait{Goal: await.InstanceTerminated, Timeout: math.MaxInt64}
	return await.Instance(ctx, api, instance, forever, func(*client.Instance) {})
}

// printOutput follows a log to its end. A pool of jobs can exceed the server's limit on readers, so it waits for its
// turn. The node keeps the output meanwhile.
func printOutput(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) error {
	printer := logs.NewPrinter(cli, string(id), false)
	options := client.LogOptions{Follow: true, OnDisconnect: printer.NoteDisconnect}
	for {
		err := api.InstanceLogs(ctx, id, options, func(piece model.LogPiece) error {
			options.After = piece.Place
			return printer.Print(piece)
		})
		if model.CodeOf(err) != model.Limit || !delay.Sleep(ctx, logRetryPause) {
			return err
		}
	}
}

func terminateInterrupted(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) error {
	if _, err := api.StopInstance(ctx, id); err != nil { // which terminates an ephemeral instance
		cli.Notify("interrupted, but %s may still run: run muster instance terminate %[1]s", id)
		return err
	}
	cli.Notify("interrupted; %s is being terminated", id)
	return exit.Status(exit.Interrupted)
}
