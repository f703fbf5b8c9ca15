package inspect

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

const appLogsLong = `Print the log of an app, merged by time. Each line starts with the name of its replica.
The log includes previous replicas and failed releases: by default, each node keeps 100 MiB
of an app for 7 days. If a node does not answer, a message on standard error says so.

--tail counts the lines of each replica, or with a filter such as --grep the matching
lines of the app. With --follow, new lines are printed until the app is removed, or until
Ctrl-C. With -o json, each line also has its time, project, app, node, release and stream.`

const appLogsExamples = `  muster app logs web -f --tail 20
  muster app logs web --release 3
  muster app logs web --access -f
  muster app logs web --since 2h --until 1h --grep '(?i)error' --timestamps`

// AppLogsCommand returns `muster app logs`.
func AppLogsCommand(cli *kit.CLI) *cobra.Command {
	c := LogsCommand(cli, "APP")
	c.Short, c.Long = "Print the log of all replicas", appLogsLong
	c.Example = appLogsExamples
	return c
}
