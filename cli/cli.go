package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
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

// app has the environment and the flags that all commands share.
type app struct {
	std     Std
	server  string
	context string // saved by `muster login`; empty: the current one
	keyFile string
	caFile  string
	format  format
	timeout time.Duration
	noColor bool

	serverGiven, contextGiven bool      // by a flag, not by a variable
	endpoint                  *endpoint // nil: not resolved yet
}

// Main runs one command line, without the program name, and returns the exit code. It returns when the command
// has ended, or soon after ctx is cancelled.
func Main(ctx context.Context, args []string, std Std) int {
	a := &app{std: std, format: formatTable}
	root := a.root()
	root.SetArgs(spellForServer(hideSecretArguments(args)))
	command, err := root.ExecuteContextC(ctx)
	err = a.explain(err)
	if status, ok := errors.AsType[exitStatus](err); ok {
		return int(status)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		a.say("%s", interruption(command))
		return exitInterrupted
	}
	if err != nil {
		_, _ = fmt.Fprint(std.Err, describe(err))
	}
	if err != nil && command.CommandPath() == "muster exec" { // other codes come from the command that was run
		return exitExecFailed
	}
	return exitCode(err)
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

// root returns the root command.
func (a *app) root() *cobra.Command {
	root := group("muster", "Manage a small cloud of systemd-nspawn containers",
		a.devCommand(), a.serverCommand(), a.agentCommand(), a.imageCommand(), a.volumeCommand(), a.simCommand(),
		a.machineCommand(), a.nodeCommand(), a.instanceCommand(), a.serviceCommand(),
		a.deployCommand(), a.appCommand(),
		a.clusterCommand(), a.brakeCommand(), a.watchCommand(),
		a.logsCommand("INSTANCE|SERVICE|APP"), a.execCommand(), a.whyCommand(),
		a.registrationCommand(), a.renderCommand(),
		a.keyCommand(), a.tokenCommand(), a.caCommand(), a.backupCommand(),
		a.auditCommand(), a.whoamiCommand(), a.consoleCommand(), a.playgroundCommand(),
		a.loginCommand(), a.logoutCommand(), a.contextCommand(),
		a.doctorCommand(), a.completionCommand(), a.manCommand(), a.versionCommand(), exitCodesTopic(), a.shimCommand(),
	)
	root.Long = rootLong
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Version = readBuildInfo().String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		a.noteGiven(c)
		return a.finishFlags(c.Flags())
	}
	root.SetIn(a.std.In)
	root.SetOut(a.std.Out)
	root.SetErr(a.std.Err)
	settings(root.PersistentFlags(), func(f *pflag.FlagSet) {
		f.StringVar(&a.server, "server", client.DefaultURL, "`URL` of the server")
		f.StringVar(&a.context, "context", "",
			"`NAME` of the context to use, from muster context list; if unset, the current one")
		f.StringVar(&a.keyFile, "key-file", "", "`FILE` with the access key; MUSTER_KEY can contain the key itself")
		f.StringVar(&a.caFile, "ca", "",
			"`FILE` with CA certificates to verify the server with; if unset, those of this machine")
		f.VarP(&a.format, "output", "o", "`FORMAT` of results: table, json or yaml")
		f.DurationVar(&a.timeout, "timeout", 30*time.Second, "maximum time for one call, including retries")
		f.BoolVar(&a.noColor, "no-color", false, "disable colour; NO_COLOR has the same effect")
	})
	root.SetFlagErrorFunc(flagError)
	root.SetUsageFunc(a.printUsage)
	acceptSpellings(root)
	a.complete(root)
	suggest(root)
	return root
}

func flagError(c *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return badValue("--"+invalid.GetFlag().Name, invalid.GetFlag(), invalid.GetValue(), err)
	}
	return usageError("%s; see %s --help", err.Error(), c.CommandPath())
}

// group returns a command that only has subcommands.
func group(use, short string, commands ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short, Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.Help()
			}
			hint := "see " + c.CommandPath() + " --help"
			if similar := suggestions(c, args[0]); len(similar) > 0 {
				hint = "did you mean " + listed(similar, "or") + "?"
			}
			return usageError("%s has no command %s; %s", c.CommandPath(), quote(args[0]), hint)
		},
	}
	c.AddCommand(commands...)
	return c
}

// exactly requires n arguments; what describes them in the error.
func exactly(n int, what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != n {
			return usageError("%s takes %s, not %s; see %s --help",
				c.CommandPath(), what, counted(len(args), "word"), c.CommandPath())
		}
		return nil
	}
}

// atLeast requires n or more arguments.
func atLeast(n int, what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) < n {
			return exactly(n, what)(c, args)
		}
		return nil
	}
}

// connect returns a client of the selected server. Each call ends within --timeout.
func (a *app) connect() (*client.Client, error) {
	if a.timeout <= 0 {
		return nil, usageError("--timeout %s has to be above 0s; use for example 30s", a.timeout)
	}
	t, err := a.resolveEndpoint()
	if err != nil {
		return nil, err
	}
	a.warnOfPlainText(t)
	return client.New(a.clientOptions(t))
}
