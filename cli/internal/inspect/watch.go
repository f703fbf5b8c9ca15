package inspect

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/flagvalue"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const watchLong = `Follow the health of nodes, instances and services. First, the current state is printed,
then each change until Ctrl-C. After a lost connection, the watch resumes without
missing or repeating a change. On exit, it prints a cursor; --since CURSOR continues
there.

With -o json each event is one line of JSON; with -o yaml, one document.`

const watchExamples = `  muster watch
  muster watch --kind node
  muster watch --instance i-7 --from-now -o json
  muster watch --service svc-1`

type watchFlags struct {
	since, node, instance, service string
	kinds                          []string
	fromNow                        bool
}

// WatchCommand returns `muster watch`.
func WatchCommand(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("KIND", kit.CompleteWords("node", "instance", "service", "cluster", "app"))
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
	f.StringVar(&flags.since, "since", "", "continue after this `CURSOR`")
	f.BoolVar(&flags.fromNow, "from-now", false, "print only changes, not the current state")
	f.StringSliceVar(&flags.kinds, "kind", nil,
		"only objects of this `KIND`: node, instance, service, cluster or app; may be repeated")
	f.StringVar(&flags.node, "node", "", "only this `NODE` and everything on it, by id or uid")
	f.StringVar(&flags.instance, "instance", "", "only this `INSTANCE`, its services and its node")
	f.StringVar(&flags.service, "service", "", "only this `SERVICE`, its instance and its node")
	return c
}

// filter returns the flags as a filter of the API.
func (f *watchFlags) filter() (*model.HealthFilter, error) {
	filter := &model.HealthFilter{NodeID: flagvalue.NilIfEmpty(f.node)}
	for _, word := range f.kinds {
		kind := model.ChangeKind(strings.ToUpper(word))
		switch kind {
		case model.KindNode, model.KindInstance, model.KindService, model.KindCluster, model.KindApp:
			filter.Kinds = append(filter.Kinds, kind)
		default:
			return nil, exit.UsageError(
				"--kind %s is not supported; use node, instance, service, cluster or app", output.Quote(word))
		}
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
