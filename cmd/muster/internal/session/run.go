package session

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const runLong = `Run a command in a new instance of an app's current release, and remove the instance
afterwards. It has the app's image, files, environment variables, user, size and volumes,
like the instance of --before-deploy. It gets no requests, and the image's entrypoint does
not run. The app may be stopped. If no release has ever succeeded, the latest one is used.

Terminal, input and exit codes work as in muster exec. The command is killed if the
connection is lost, but not by a deployment. Its output is not kept in the app's log.`

const runExamples = `  muster run web -- ./manage migrate
  muster run shop/web -e DEBUG=1 sh`

// RunCommand returns `muster run`.
func RunCommand(cli *kit.CLI) *cobra.Command {
	var e commandFlags
	c := &cobra.Command{
		Use:         "run APP [--] COMMAND...",
		Short:       "Run a one-off command in a new instance of an app",
		Long:        runLong,
		Example:     runExamples,
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			request, err := e.request(cli, c, args)
			if err != nil {
				return err
			}
			return attach.RunOneOff(c.Context(), cli, model.AppID(args[0]), request, e.stdin)
		},
	}
	e.declare(cli, c.Flags())
	return c
}
