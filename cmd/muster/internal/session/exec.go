package session

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

const execLong = `Run a command in a replica of an app, with the app's environment variables, user and
directory, and within the replica's limits. APP is NAME, or PROJECT/NAME. The exit code is
that of the command; 125 means that muster failed, 126 that the command could not be run,
and 127 that it was not found. Without --, flags after the command's first word belong to
it.

In a service, the command has the service's user, directory and PATH, and its variables
only with --inherit-env. In an instance, it runs as root. If a service or an instance has
the name of an app, write main/NAME for the app.

If standard input and output are a terminal, the command gets a terminal too, and
receives every key, including Ctrl-C. --tty and --tty=false override this. Without a
terminal, standard input is passed on, output and errors stay separate, and Ctrl-C kills
the command. In a shell loop that reads lines, use --stdin=false, so that the command
does not read them.

The command is killed if the connection is lost.

The audit log keeps the command's arguments, such as a new password in psql -c. It keeps
neither standard input nor environment variables, so pass secrets in one of these.`

const execExamples = `  muster exec web sh
  muster exec shop/db -- psql -U postgres
  muster exec shop/db -- psql -U postgres <new-password.sql
  muster exec web --replica 2 -u root -- top
  muster exec web --tools sh
  muster exec i-7 -u nobody -w /srv -e DB_PASSWORD -- ./migrate`

// ExecCommand returns `muster exec`.
func ExecCommand(cli *kit.CLI) *cobra.Command {
	var e commandFlags
	var replica int
	var inheritEnv bool
	c := &cobra.Command{
		Use:         "exec APP|INSTANCE|SERVICE [--] COMMAND...",
		Short:       "Run a command in a running app or instance",
		Long:        execLong,
		Example:     execExamples,
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			request, err := e.request(cli, c, args)
			if err != nil {
				return err
			}
			t, err := attach.FindTarget(c.Context(), cli, args[0], replica)
			if err != nil {
				return err
			}
			if inheritEnv && t.Service == nil {
				return exit.UsageError("--inherit-env is for apps and services, and %s is an instance; use --env",
					t.Instance)
			}
			t.InheritEnv = inheritEnv || t.App != "" && !c.Flags().Changed("inherit-env")
			if !t.InheritEnv && !c.Flags().Changed("inherit-env") {
				t.NoteMissingVariables(c.Context(), cli)
			}
			return attach.Run(c.Context(), cli, t, request, e.stdin)
		},
	}
	e.declare(cli, c.Flags())
	declareReplica(c.Flags(), &replica)
	c.Flags().BoolVar(&inheritEnv, "inherit-env", false,
		"give the command the environment variables of the app or service; if unset, only those of an app")
	return c
}
