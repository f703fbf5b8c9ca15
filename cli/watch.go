package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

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

const beginsAgain = "the server no longer has the changes since then, as after a restore; the watch begins again"

type watchFlags struct {
	since, node, instance, service string
	kinds                          []string
	fromNow                        bool
}

func (a *app) watchCommand() *cobra.Command {
	var flags watchFlags
	c := &cobra.Command{
		Use: "watch", Short: "Follow the health of nodes, instances and services",
		Long: watchLong, Example: watchExamples,
		Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := flags.filter()
			if err != nil {
				return err
			}
			return a.watch(c.Context(), filter, client.WatchOptions{Since: flags.since, FromNow: flags.fromNow})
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
	filter := &model.HealthFilter{NodeID: given(f.node)}
	for _, word := range f.kinds {
		kind := model.ChangeKind(strings.ToUpper(word))
		switch kind {
		case model.KindNode, model.KindInstance, model.KindService, model.KindCluster, model.KindApp:
			filter.Kinds = append(filter.Kinds, kind)
		default:
			return nil, usageError(
				"--kind %s is not supported; use node, instance, service, cluster or app", quote(word))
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

// watch prints events until ctx ends, then the cursor.
func (a *app) watch(ctx context.Context, filter *model.HealthFilter, o client.WatchOptions) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	return a.printEvents(ctx, o, a.printEvent, func(o client.WatchOptions, each func(client.Event) error) error {
		return api.WatchHealth(ctx, filter, o, each)
	})
}

// printEvents prints the events of a watch until ctx ends, then the cursor. The watch begins again if the server loses
// its history, as after a restore. Only a cursor from --since that the server refuses at once is an error.
func (a *app) printEvents(ctx context.Context, o client.WatchOptions, printEvent func(client.Event) error,
	watch func(o client.WatchOptions, each func(client.Event) error) error,
) error {
	a.reportConnection(&o)
	for {
		last, began := o.Since, false
		err := watch(o, func(e client.Event) error {
			began = true
			if e.Cursor != "" {
				last = e.Cursor
			}
			return printEvent(e)
		})
		if began && model.CodeOf(err) == model.Compacted {
			a.say(beginsAgain)
			if a.format != formatTable {
				if err := printEvent(client.Event{Type: client.EventRestart}); err != nil {
					return err
				}
			}
			o.Since = ""
			continue
		}
		if last != "" && ctx.Err() != nil {
			a.say("stopped; to continue from here, use --since %s", last)
		}
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}
}

// reportConnection prints a message when the connection of a watch is lost, and when it is restored.
func (a *app) reportConnection(o *client.WatchOptions) {
	lost := false
	o.OnDisconnect = func(err error, pause time.Duration) {
		if model.CodeOf(err) == model.Compacted {
			a.say(beginsAgain)
			return
		}
		if !lost {
			a.say("connection lost (%s); reconnecting", oneLine(err.Error()))
		}
		lost = true
	}
	o.OnConnect = func() {
		if lost {
			a.say("reconnected")
		}
		lost = false
	}
}

// say prints a message on standard error.
func (a *app) say(format string, args ...any) {
	_, _ = fmt.Fprintf(a.std.Err, "muster: "+format+"\n", args...)
}

func (a *app) printEvent(e client.Event) error {
	if a.format != formatTable {
		return a.printRecord(e)
	}
	return a.printEventLine(e)
}

// printEventLine prints an event as one line. Events that only advance the cursor are left out.
func (a *app) printEventLine(e client.Event) error {
	if e.Type == model.EventProgress {
		return nil
	}
	if e.Type == model.EventSynced {
		a.say("up to date at revision %d; following", e.Revision)
		return nil
	}
	if e.Type == client.EventRestart {
		a.say("the connection was lost before the current state was complete; starting again")
		return nil
	}
	color := a.painter()
	status := color(e.Status)
	if e.PreviousStatus != "" && e.PreviousStatus != e.Status {
		status = color(e.PreviousStatus) + " -> " + status
	}
	if e.Service != nil && !e.Left {
		status += ", " + color(string(e.Service.ReportedHealth))
	}
	if e.Left {
		status += " (gone)"
	}
	line := fmt.Sprintf("%s  %-8s  %-10s  %s", timestamp(e.At), e.Kind, nameOf(e), status)
	if e.Reason != "" {
		line += "  " + oneLine(e.Reason)
	}
	if e.Condition != nil && e.Condition.Until != nil {
		line += "; until " + timestamp(*e.Condition.Until) + " at the latest"
	}
	_, err := fmt.Fprintln(a.std.Out, line)
	return err
}

// nameOf returns the displayed name of an event's object.
func nameOf(e client.Event) string {
	if e.Node != nil {
		return string(e.Node.ID)
	}
	if e.App != nil {
		return pathOf(e.App)
	}
	return e.ObjectID
}
