package inspect

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const watchLong = `Follow the health of nodes, instances and services. The command prints their current
state, and then each change until you press Ctrl-C. Each line begins with the time and
the object's severity: OK, IDLE, BUSY, WARNING or CRITICAL.

After a lost connection, the command resumes without missing a change. A line may repeat
if its cause is another object, such as a service whose node has stopped answering. On
exit, the command prints a cursor, which is its position in the change log. Pass that to
--since to continue there later.

With --all, the command also follows apps, projects and domains, and reports when a
problem that muster why lists begins or ends. To see only the problems, use --kind
problem.

With -o json, each event is one line of JSON. With -o yaml, it is one YAML document.`

const watchExamples = `  muster watch --all
  muster watch --project shop
  muster watch --kind node
  muster watch --instance i-7 --from-now -o json
  muster watch --service svc-1`

const watchKinds = "node, instance, service, cluster, app, project, host, job, volume, problem"

type watchFlags struct {
	since, node, instance, service, project string
	kinds                                   []string
	labels                                  map[string]string
	fromNow, all, skipEnded                 bool
}

// WatchCommand returns `muster watch`.
func WatchCommand(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("KIND", kit.CompleteWords(strings.Split(watchKinds, ", ")...))
	var flags watchFlags
	c := &cobra.Command{
		Use: "watch", Short: "Follow the health of nodes, instances and services",
		Long: watchLong, Example: watchExamples,
		Args: kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := flags.filter()
			if err != nil {
				return err
			}
			return watchHealth(c.Context(), cli, filter,
				client.WatchOptions{Since: flags.since, FromNow: flags.fromNow})
		},
	}
	f := c.Flags()
	f.StringVar(&flags.since, "since", "", "continue after this `CURSOR`, which an earlier watch has printed")
	f.BoolVar(&flags.fromNow, "from-now", false, "print only changes, not the current state")
	f.BoolVar(&flags.skipEnded, "skip-ended", false,
		"leave stopped, failed and terminated instances out of the current state")
	f.StringSliceVar(&flags.kinds, "kind", nil,
		"only objects of this `KIND`: "+watchKinds+"; may be repeated")
	f.BoolVar(&flags.all, "all", false, "also follow apps, projects, domains and all problems")
	f.StringVar(&flags.project, "project", "", "only this `PROJECT`, with its problems")
	f.StringVar(&flags.node, "node", "", "only this `NODE` and everything on it, by id or uid")
	f.StringVar(&flags.instance, "instance", "", "only this `INSTANCE`, its services and its node")
	f.StringVar(&flags.service, "service", "", "only this `SERVICE`, or all of that name, with their instances and nodes")
	f.StringToStringVar(&flags.labels, "label", nil, "only objects with the label `KEY=VALUE`; may be repeated")
	return c
}

// filter returns the flags as a filter of the API.
func (f *watchFlags) filter() (*model.HealthFilter, error) {
	filter := &model.HealthFilter{NodeID: flagvalue.NilIfEmpty(f.node)}
	filter.Project = flagvalue.NilIfEmpty(f.project)
	filter.SkipEnded = f.skipEnded
	filter.Labels = f.labels
	filter.All = f.all || f.project != ""
	for _, word := range f.kinds {
		kind := model.ChangeKind(strings.ToUpper(word))
		switch kind {
		case model.KindNode, model.KindInstance, model.KindService, model.KindCluster, model.KindApp:
		case model.KindProject, model.KindHost, model.KindJob, model.KindVolume, model.KindProblem:
			filter.All = true
		default:
			return nil, exit.UsageError("--kind %s is not supported; use %s", output.Quote(word), watchKinds)
		}
		filter.Kinds = append(filter.Kinds, kind)
	}
	if f.instance != "" {
		id := model.InstanceID(f.instance)
		filter.InstanceID = &id
	}
	if f.service != "" {
		filter.ServiceID = new(model.ServiceID(f.service))
	}
	return filter, nil
}

// watchHealth prints events until ctx ends, then the cursor.
func watchHealth(ctx context.Context, cli *kit.CLI, filter *model.HealthFilter, o client.WatchOptions) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	return cli.PrintEvents(ctx, o, cli.PrintEvent, func(o client.WatchOptions, each func(client.Event) error) error {
		return api.WatchHealth(ctx, filter, o, each)
	})
}
