package session

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

// commandFlags are the flags that exec and run share.
type commandFlags struct {
	user, dir  string
	env        spec.Environment
	stdin, tty bool
	tools      bool
}

func (e *commandFlags) declare(cli *kit.CLI, f *pflag.FlagSet) {
	localpath.DeclareConsent(cli, f)
	f.StringVarP(&e.user, "user", "u", "",
		"`USER` to run as, with an optional :GROUP; if unset, that of the app or service, or root")
	f.StringVarP(&e.dir, "dir", "w", "",
		"absolute `PATH` of the working directory; if unset, that of the app, service or image, or /")
	f.BoolVarP(&e.stdin, "stdin", "i", true, "pass standard input to the command")
	f.BoolVarP(&e.tty, "tty", "t", false,
		"give the command a terminal; if unset, it gets one when this command has one")
	f.BoolVar(&e.tools, "tools", false, "add the node's busybox at the end of PATH, for an image without a shell")
	e.env.Declare(f, "e")
}

// request returns the request for the arguments NAME and COMMAND.
func (e *commandFlags) request(cli *kit.CLI, c *cobra.Command, args []string) (request model.ExecRequest, err error) {
	if err := checkNameAndCommand(c, args); err != nil {
		return request, err
	}
	request = model.ExecRequest{
		Command:  args[1:],
		User:     e.user,
		Dir:      e.dir,
		Terminal: e.tty,
		Tools:    e.tools,
	}
	if request.Env, err = e.env.Load(cli.Std); err != nil {
		return request, err
	}
	if !c.Flags().Changed("tty") {
		request.Terminal = e.stdin && output.IsTerminal(cli.Std.In) && output.IsTerminal(cli.Std.Out)
	}
	return request, request.Validate()
}

func checkNameAndCommand(c *cobra.Command, args []string) error {
	switch at := c.ArgsLenAtDash(); {
	case at > 1:
		return exit.UsageError("unexpected argument %s after the name %s; put the command after --",
			output.Quote(args[1]), output.Quote(args[0]))
	case len(args) == 0 || at == 0:
		return exit.UsageError("the name is missing; write for example %s web -- sh", c.CommandPath())
	case len(args) == 1:
		return exit.UsageError("the command is missing; write for example %s %s -- sh",
			c.CommandPath(), output.OneLine(args[0]))
	}
	return nil
}

func declareReplica(f *pflag.FlagSet, number *int) {
	f.IntVar(number, "replica", 0, "`NUMBER` of the app's replica; if unset, the first healthy one")
}
