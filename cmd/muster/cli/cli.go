package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/access"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/help"
	"github.com/muster-cloud/muster/cmd/muster/internal/instance"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/session"
	"github.com/muster-cloud/muster/cmd/muster/internal/stack"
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
	if status, isShim := runShim(args); isShim {
		return status
	}
	cli := kit.New(kit.Std(std))
	root := newRootCommand(cli)
	args = access.RewriteServerFlag(session.SeparateCommand(root, hideSecretArguments(args)))
	prepareCommands(cli, root, args)
	named, _, _ := root.Find(args)
	root.TraverseChildren = stack.IsCompose(named) // -f and -p mean something else after its subcommands
	root.SetArgs(args)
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
	runsCommand := session.RunsCommand(command) || instance.IsAttached(command)
	if err != nil && runsCommand { // other codes come from the command that was run
		return exit.ExecFailed
	}
	if err != nil && stack.IsCompose(named) {
		return exit.Failure
	}
	return exit.CodeOf(err)
}

// interruption returns the message for a command that was interrupted.
func interruption(c *cobra.Command) string {
	switch c.CommandPath() {
	case "muster server", "muster agent", "muster dev", "muster forward":
		return "interrupted before it was ready"
	case "muster init":
		return "interrupted; run the command again to continue"
	case "muster machine add":
		return "interrupted; run the command again for machines that were not added"
	case "muster exec", "muster run", "muster compose exec", "muster compose run":
		return "interrupted; the command was not run"
	case "muster cp", "muster compose cp":
		return "interrupted; the copy is incomplete"
	}
	return "interrupted; the server continues with the request"
}

const rootLong = `muster is the control plane of a small cloud: a GraphQL API over nodes, instances and
services. It runs your apps in containers, updates them, and restarts what fails.

` + firstSteps + `

For an existing cluster, begin with muster login URL. Every setting is both a flag and an
environment variable; the flag takes precedence.`

// newRootCommand returns the root command. Call prepareCommands or prepareAll before using it.
func newRootCommand(cli *kit.CLI) *cobra.Command {
	root := kit.NewGroup("muster", "Manage a small cloud of systemd-nspawn containers")
	addCommands(cli, root)
	addSynonyms(root)
	suggestProjectCommands(cli, root)
	useProjectOfDirectory(cli, root)
	root.Long = rootLong
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = buildversion.ReadInfo().String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().BoolP("version", "v", false, "print the version")
	root.SetIn(cli.Std.In)
	root.SetOut(cli.Std.Out)
	root.SetErr(cli.Std.Err)
	kit.DeclareSettings(root.PersistentFlags(), cli.DeclareSharedFlags)
	cli.Consent.Declare(root.PersistentFlags())
	root.SetFlagErrorFunc(kit.ExplainFlagError)
	root.SetUsageFunc(func(c *cobra.Command) error { return help.PrintUsage(cli, c) })
	help.Shorten(cli, root)
	help.ArrangeBackupCommands(root)
	kit.AddSuggestions(root)
	return root
}

// prepareCommands prepares only the commands that a command line can reach, which saves a tenth of each start.
func prepareCommands(cli *kit.CLI, root *cobra.Command, args []string) {
	describesOthers := func(word string) bool {
		return word == "help" || word == "man" || strings.HasPrefix(word, cobra.ShellCompRequestCmd)
	}
	c, _, err := root.Find(args)
	if err != nil || slices.ContainsFunc(args, describesOthers) {
		prepareAll(cli, root)
		return
	}
	var path []*cobra.Command
	for ; c != nil; c = c.Parent() {
		path = slices.Insert(path, 0, c)
	}
	prepareFlags(cli, root, slices.Values(path))
}

func prepareAll(cli *kit.CLI, root *cobra.Command) {
	prepareFlags(cli, root, kit.WalkCommands(root))
	cli.RegisterCompletions(root)
}

// prepareFlags adds what the flags of all commands have in common.
func prepareFlags(cli *kit.CLI, root *cobra.Command, commands iter.Seq[*cobra.Command]) {
	repeats := flagvalue.WatchRepeats(commands)
	flagvalue.AcceptSpellings(commands)
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		for _, warning := range repeats() {
			cli.Notify("warning: %s", warning)
		}
		cli.RecordGivenFlags(c)
		return cli.FinishFlags(c.Flags())
	}
}
