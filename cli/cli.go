package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/app"
	"github.com/muster-cloud/muster/cli/internal/buildversion"
	"github.com/muster-cloud/muster/cli/internal/cluster"
	"github.com/muster-cloud/muster/cli/internal/daemon"
	"github.com/muster-cloud/muster/cli/internal/discovery"
	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/flagvalue"
	"github.com/muster-cloud/muster/cli/internal/help"
	"github.com/muster-cloud/muster/cli/internal/image"
	"github.com/muster-cloud/muster/cli/internal/inspect"
	"github.com/muster-cloud/muster/cli/internal/instance"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/node"
	"github.com/muster-cloud/muster/cli/internal/service"
	"github.com/muster-cloud/muster/cli/internal/volume"
)

// Std is the environment of a process: its streams and variables.
type Std struct {
	Program   string // the name it was started with
	In        io.Reader
	Out, Err  io.Writer
	LookupEnv func(name string) (string, bool)
}

// OS returns the environment of this process.
func OS() Std {
	return Std{Program: os.Args[0], In: os.Stdin, Out: os.Stdout, Err: os.Stderr, LookupEnv: os.LookupEnv}
}

// Main runs one command line, without the program name, and returns the exit code. It returns when the command
// has ended, or soon after ctx is cancelled.
func Main(ctx context.Context, args []string, std Std) int {
	cli := kit.New(kit.Std(std))
	root := newRootCommand(cli)
	root.SetArgs(access.RewriteServerFlag(hideSecretArguments(args)))
	command, err := root.ExecuteContextC(ctx)
	err = cli.ExplainError(err)
	if status, ok := errors.AsType[exit.Status](err); ok {
		return int(status)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		cli.Notify("%s", interruption(command))
		return exit.Interrupted
	}
	if err != nil {
		_, _ = fmt.Fprint(std.Err, exit.FormatError(err))
	}
	if err != nil && command.CommandPath() == "muster exec" { // other codes come from the command that was run
		return exit.ExecFailed
	}
	return exit.CodeOf(err)
}

// interruption returns the message for a command that was interrupted.
func interruption(c *cobra.Command) string {
	if slices.Contains([]string{"muster server", "muster agent", "muster dev"}, c.CommandPath()) {
		return "interrupted before it was ready"
	}
	if c.CommandPath() == "muster machine add" {
		return "interrupted; run the command again for machines that were not added"
	}
	return "interrupted; the server continues with the request"
}

const rootLong = `muster manages a small cloud. The server keeps track of machines and the instances on
them, launches new instances as systemd-nspawn containers, deploys services into them,
updates apps without an outage, and publishes healthy services in a discovery feed.
Clients can watch every change.

Every setting is both a flag and an environment variable; the flag takes precedence.`

// newRootCommand returns the root command.
func newRootCommand(cli *kit.CLI) *cobra.Command {
	root := kit.NewGroup("muster", "Manage a small cloud of systemd-nspawn containers",
		daemon.DevCommand(cli),
		daemon.ServerCommand(cli),
		daemon.AgentCommand(cli),
		image.Command(cli),
		volume.Command(cli),
		cluster.SimCommand(cli),
		node.MachineCommand(cli),
		node.Command(cli),
		instance.Command(cli),
		service.Command(cli),
		app.DeployCommand(cli),
		app.Command(cli),
		cluster.Command(cli),
		cluster.BrakeCommand(cli),
		inspect.WatchCommand(cli),
		inspect.LogsCommand(cli, "INSTANCE|SERVICE|APP"),
		inspect.ExecCommand(cli),
		inspect.WhyCommand(cli),
		discovery.RegistrationCommand(cli),
		discovery.RenderCommand(cli),
		access.KeyCommand(cli),
		access.TokenCommand(cli),
		access.CACommand(cli),
		cluster.BackupCommand(cli),
		access.AuditCommand(cli),
		access.WhoamiCommand(cli),
		access.ConsoleCommand(cli),
		access.PlaygroundCommand(cli),
		access.LoginCommand(cli),
		access.LogoutCommand(cli),
		access.ContextCommand(cli),
		daemon.DoctorCommand(cli),
		help.CompletionCommand(cli),
		help.ManCommand(),
		help.VersionCommand(cli),
		help.ExitCodesTopic(),
		daemon.ShimCommand(),
	)
	root.Long = rootLong
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = buildversion.ReadInfo().String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version")
	root.SetIn(cli.Std.In)
	root.SetOut(cli.Std.Out)
	root.SetErr(cli.Std.Err)
	kit.DeclareSettings(root.PersistentFlags(), cli.DeclareSharedFlags)
	root.SetFlagErrorFunc(kit.ExplainFlagError)
	root.SetUsageFunc(func(c *cobra.Command) error { return help.PrintUsage(cli, c) })
	prepareFlags(cli, root)
	cli.RegisterCompletions(root)
	kit.AddSuggestions(root)
	return root
}

// prepareFlags adds what the flags of all commands have in common.
func prepareFlags(cli *kit.CLI, root *cobra.Command) {
	repeats := flagvalue.WatchRepeats(kit.WalkCommands(root))
	flagvalue.AcceptSpellings(kit.WalkCommands(root))
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		for _, warning := range repeats() {
			cli.Notify("warning: %s", warning)
		}
		cli.RecordGivenFlags(c)
		return cli.FinishFlags(c.Flags())
	}
}
