package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const registrationWatchLong = `Follow the discovery feed. First, a REGISTER is printed for each existing entry. Then
each new or changed entry is printed as REGISTER, and each removed one as REMOVE, with
the reason and the last content. Refreshes of unchanged entries are not printed.

After a lost connection, the watch resumes without missing or repeating an event. On
exit, it prints a cursor; --since CURSOR continues there. With -o json each event is one
line of JSON; with -o yaml, one document.`

func (a *app) registrationWatchCommand() *cobra.Command {
	which := registrationNarrowing()
	var o client.WatchOptions
	c := &cobra.Command{
		Use:     "watch",
		Short:   "Follow new, changed and removed entries",
		Long:    registrationWatchLong,
		Args:    exactly(0, "no arguments"),
		Example: "  muster registration watch --service web\n  muster registration watch --from-now -o json",
		RunE: func(c *cobra.Command, _ []string) error {
			filter, err := which.filter()
			if err != nil {
				return err
			}
			return a.watchRegistrations(c.Context(), filter, o)
		},
	}
	which.declare(c.Flags())
	c.Flags().StringVar(&o.Since, "since", "", "continue after this `CURSOR`")
	c.Flags().BoolVar(&o.FromNow, "from-now", false, "print only changes, not the existing entries")
	return c
}

// watchRegistrations prints events until ctx ends, then the cursor.
func (a *app) watchRegistrations(ctx context.Context, filter *model.RegistrationFilter, o client.WatchOptions) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	return a.printEvents(ctx, o, a.printFeedEvent, func(o client.WatchOptions, each func(client.Event) error) error {
		return api.WatchRegistrations(ctx, filter, o, each)
	})
}

// feedEvent is an event of the feed with its action.
type feedEvent struct {
	Action string `json:"action,omitempty"` // REGISTER or REMOVE; empty for events without an entry
	client.Event
}

func actionOf(e client.Event) string {
	switch {
	case e.Registration == nil:
		return ""
	case e.Left:
		return "REMOVE"
	}
	return "REGISTER"
}

func (a *app) printFeedEvent(e client.Event) error {
	told := feedEvent{Action: actionOf(e), Event: e}
	switch {
	case a.format == formatJSON:
		encoder := json.NewEncoder(a.std.Out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(told)
	case a.format == formatYAML:
		if _, err := fmt.Fprintln(a.std.Out, "---"); err != nil {
			return err
		}
		return writeYAML(a.std.Out, told)
	case told.Action == "":
		return a.printEventLine(e) // prints messages on standard error
	}
	r := e.Registration
	reason := e.Reason
	if reason == string(model.EntryRegistered) { // the action already says this
		reason = ""
	}
	line := fmt.Sprintf("%s  %-8s  %-20s  %-21s  priority %s", timestamp(e.At), told.Action,
		r.Cluster+"/"+r.Protocol+"/"+r.Service, reachedAt(r), strconv.Itoa(r.Priority))
	for _, more := range []struct{ name, value string }{
		{"ttl ", shortDuration(r.Ttl)}, {"from ", publisherOf(r)}, {"", annotationsOf(r)}, {"because: ", reason},
	} {
		if more.value != "" {
			line += "  " + more.name + more.value
		}
	}
	if r.Stale && !e.Left {
		line += "  " + a.painter()(string(model.EntryStale))
	}
	_, err := fmt.Fprintln(a.std.Out, oneLine(line))
	return err
}
