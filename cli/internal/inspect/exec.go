package inspect

import (
	"cmp"
	"context"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/naming"
	"github.com/muster-cloud/muster/model"
)

const execLong = `Run a command in an instance, with the instance's limits and permissions. For a service,
the command runs in the service's instance, as its user and in its directory, with its
files first in PATH. The exit code is that of the command; 125 means that muster failed,
126 that the command could not be run, and 127 that it was not found. A name that a
service shares with its own instance means the service.

If standard input and output are a terminal, the command gets a terminal too, and
receives every key, including Ctrl-C. --tty and --tty=false override this. Without a
terminal, standard input is passed on, output and errors stay separate, and Ctrl-C kills
the command. In a shell loop that reads lines, use --stdin=false, so that the command
does not read them.

The command is killed if the connection is lost. The audit records it with its
arguments, but without its environment.`

const execExamples = `  muster exec i-7 -- sh
  muster exec i-7 -u nobody -w /srv -e DB_PASSWORD -- ./migrate
  tar c . | muster exec i-7 -- tar x -C /srv
  muster exec i-7 -it -- top
  muster exec i-7 --tools -- sh
  muster exec bakery -- ./migrate`

type execFlags struct {
	user, dir  string
	env        spec.Environment
	stdin, tty bool
	tools      bool
}

// ExecCommand returns `muster exec`.
func ExecCommand(cli *kit.CLI) *cobra.Command {
	var e execFlags
	c := &cobra.Command{
		Use:   "exec INSTANCE|SERVICE -- COMMAND...",
		Short: "Run a command in an instance", Long: execLong, Example: execExamples,
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			id, command, err := targetAndCommand(c, args)
			if err != nil {
				return err
			}
			env, err := e.env.Load(cli.Std)
			if err != nil {
				return err
			}
			request := model.ExecRequest{Command: command, Env: env, User: e.user, Dir: e.dir, Terminal: e.tty}
			request.Tools = e.tools
			if !c.Flags().Changed("tty") {
				request.Terminal = e.stdin && output.IsTerminal(cli.Std.In) && output.IsTerminal(cli.Std.Out)
			}
			if err := request.Validate(); err != nil {
				return err
			}
			return runExec(c.Context(), cli, id, request, e.stdin)
		},
	}
	f := c.Flags()
	f.StringVarP(&e.user, "user", "u", "",
		"`USER` to run as, with an optional :GROUP; if unset, root or the service's user")
	f.StringVarP(&e.dir, "dir", "w", "",
		"absolute `PATH` of the working directory; if unset, that of the service or the image, or /")
	f.BoolVarP(&e.stdin, "stdin", "i", true, "pass standard input to the command")
	f.BoolVarP(&e.tty, "tty", "t", false,
		"give the command a terminal; if unset, it gets one when this command has one")
	f.BoolVar(&e.tools, "tools", false, "add the node's busybox at the end of PATH, for an image without a shell")
	e.env.Declare(f, "e")
	return c
}

func targetAndCommand(c *cobra.Command, args []string) (id string, command []string, err error) {
	at := c.ArgsLenAtDash()
	switch {
	case at > 1 || at < 0 && len(args) > 1:
		return "", nil, exit.UsageError(
			"unexpected argument %s after the instance %s; put the command after --",
			output.Quote(args[1]), output.Quote(args[0]))
	case len(args) == 0 || at == 0:
		return "", nil, exit.UsageError("the instance is missing; write for example muster exec i-1 -- sh")
	case len(args) == 1:
		return "", nil,
			exit.UsageError("the command is missing; write for example muster exec %s -- sh", output.OneLine(args[0]))
	}
	return args[0], args[1:], nil
}

// place returns the instance to run the command in. For a service, it fills in the service's user, directory and PATH
// where the request has none.
func place(ctx context.Context, api *client.Client, id string, request *model.ExecRequest) (model.InstanceID, error) {
	id, err := serviceOrInstance(ctx, api, id)
	if err != nil || !naming.IsServiceID(id) {
		return model.InstanceID(id), err
	}
	s, err := api.Service(ctx, model.ServiceID(id))
	if err != nil {
		return "", err
	}
	dir, lookup := deploy.Surroundings(s.ID, s.DeployURL, s.Dir)
	request.Dir, request.User = cmp.Or(request.Dir, dir), cmp.Or(request.User, s.User, deploy.Nobody)
	if lookup != "" && request.Env["PATH"] == "" {
		request.Env["PATH"] = lookup
	}
	return s.InstanceID, nil
}

// runExec runs a command and returns its exit code as an error.
func runExec(ctx context.Context, cli *kit.CLI, target string, request model.ExecRequest, stdin bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	id, err := place(ctx, api, target, &request)
	if err != nil {
		return err
	}
	streams := client.ExecStreams{Stdout: cli.Std.Out, Stderr: cli.Std.Err}
	if stdin {
		streams.Stdin = cli.Std.In
	}
	if !request.Terminal {
		exited, err := api.Exec(ctx, id, request, streams)
		return execEnded(ctx, cli, request.Command[0], exited, err)
	}
	// These signals would otherwise end this process and leave the terminal in raw mode.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	s := openScreen(cli.Std.In, cli.Std.Out)
	defer s.close()
	restored := context.AfterFunc(ctx, s.close) // even if the output blocks
	defer restored()
	size := s.size()
	request.Rows, request.Columns, streams.Resize = size.Rows, size.Columns, s.sizes
	if stdin {
		streams.Stdin = s
	}
	exited, err := api.Exec(ctx, id, request, streams)
	s.close() // before messages are printed
	return execEnded(ctx, cli, request.Command[0], exited, err)
}

// execEnded prints why a command did not run, and returns its exit code as an error.
func execEnded(ctx context.Context, cli *kit.CLI, command string, exited model.ExecExited, err error) error {
	switch {
	case ctx.Err() != nil:
		cli.Notify("interrupted; the command was killed")
		return exit.Status(exit.Interrupted)
	case err != nil:
		return err
	case exited.Failure != "":
		cli.Notify("%s could not be run: %s", output.OneLine(command), output.OneLine(exited.Failure))
		missing := strings.Contains(exited.Failure, "there is no program")
		if missing && !strings.Contains(exited.Failure, "muster-tools") {
			cli.Notify("muster exec --tools brings a shell and common programs")
		}
		if exited.Code == exit.OK {
			exited.Code = exit.CannotRun
		}
	}
	if exited.Code != exit.OK {
		return exit.Status(exited.Code)
	}
	return nil
}
