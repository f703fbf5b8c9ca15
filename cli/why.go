package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

const whyLong = `Explain the status of an instance, a service, a node or an app, and what to do about it:
what muster observed, the results of checks, why no node accepts an instance, and the last
changes. For objects that no longer exist, it shows what the change log still contains.`

const whyExamples = `  muster why bakery
  muster why i-7
  muster why web-1`

// whyChanges is the number of changes to show.
const whyChanges = 8

// answer explains the state of one object.
type answer struct {
	ID      string          `json:"id"`
	Kind    string          `json:"kind"` // instance, service, node or app
	Well    bool            `json:"well"` // no problem was found
	Summary string          `json:"summary"`
	Because []string        `json:"because"`
	Advice  []string        `json:"advice"`
	Changes []client.Change `json:"changes"` // newest first

	runsIn muster.InstanceID // the instance, or that of the service
}

func (w *answer) because(format string, args ...any) {
	w.Because = append(w.Because, strings.TrimSuffix(fmt.Sprintf(format, args...), ": "))
}

func (w *answer) advise(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(w.Advice, text) {
		w.Advice = append(w.Advice, text)
	}
}

func (a *app) whyCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "why INSTANCE|SERVICE|NODE|APP",
		Short:   "Explain why an object is not healthy or waits, and what to do",
		Long:    whyLong,
		Example: whyExamples,
		Args:    exactly(1, "the id or name of an instance, a service or a node"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := muster.CheckID("id", args[0]); err != nil {
				return err
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			w, err := why(c.Context(), api, args[0])
			if err != nil {
				return err
			}
			return a.write(w, func(out io.Writer) { a.printAnswer(out, w) })
		},
	}
}

// why explains the object with this id or name.
func why(ctx context.Context, api *client.Client, id string) (*answer, error) {
	id, err := anyObject(ctx, api, id)
	if err != nil {
		return nil, err
	}
	w := &answer{ID: id, Because: []string{}, Advice: []string{}, Changes: []client.Change{}}
	explain := w.node
	switch {
	case isService(id):
		explain = w.service
	case isInstance(id):
		explain = w.instance
	case isApp(id):
		if _, err := api.App(ctx, muster.AppID(id)); err == nil { // a node can have such a name too
			explain = w.app
		}
	}
	err = explain(ctx, api)
	if muster.CodeOf(err) == muster.NotFound {
		return w, w.gone(ctx, api, err)
	}
	if err != nil {
		return nil, err
	}
	if w.runsIn != "" {
		w.itsImage(ctx, api, w.runsIn)
	}
	changes, err := api.NewestChanges(ctx, id, whyChanges)
	w.Changes = append(w.Changes, changes...)
	return w, err
}

// isInstance reports whether id has the form of an instance id. A node can have such a name too.
func isInstance(id string) bool {
	number, ok := strings.CutPrefix(id, "i-")
	return ok && number != "" && strings.Trim(number, "0123456789") == ""
}

// gone explains an object that no longer exists from the change log. If the log has no changes, it returns missing.
func (w *answer) gone(ctx context.Context, api *client.Client, missing error) error {
	in := client.ChangesInput{ObjectID: w.ID, First: muster.MaxPage}
	for {
		page, err := api.Changes(ctx, in)
		if err != nil {
			return err
		}
		for _, edge := range page.Edges {
			w.Changes = append(w.Changes, edge.Node)
		}
		w.Changes = w.Changes[max(len(w.Changes)-whyChanges, 0):]
		if !page.PageInfo.HasNextPage || len(page.Edges) == 0 {
			break
		}
		in.Since = page.Edges[len(page.Edges)-1].Cursor
	}
	if len(w.Changes) == 0 {
		return missing
	}
	slices.Reverse(w.Changes)
	last := w.Changes[0]
	w.Kind = strings.ToLower(string(last.Kind))
	w.Summary = fmt.Sprintf("%s has been gone since %s; these are its last changes in the change log",
		w.ID, timestamp(last.At))
	w.because("%s: %s, by %s", last.Status, last.Reason, last.Actor)
	for _, c := range w.Changes { // an earlier failure is the cause
		if failed(c.Status) {
			w.because("%s before that: %s", c.Status, c.Reason)
			break
		}
	}
	return nil
}

// failed reports whether a status is a failure that no user requested.
func failed(status string) bool {
	return slices.Contains([]string{string(muster.Failed), string(muster.Lost), string(muster.ServiceRestarting), string(muster.Unhealthy)}, status)
}

func (a *app) printAnswer(w io.Writer, said *answer) {
	color := a.painter()
	_, _ = fmt.Fprintln(w, oneLine(said.Summary))
	for _, text := range said.Because {
		for n, line := range strings.Split(text, "\n") {
			indent := "  because "
			if n > 0 {
				indent = "          "
			}
			_, _ = fmt.Fprintln(w, indent+oneLine(line))
		}
	}
	for _, text := range said.Advice {
		_, _ = fmt.Fprintln(w, "  do:     "+oneLine(text))
	}
	if len(said.Changes) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nits last changes, newest first:")
	t := &table{paint: color, whole: []int{0, 1, 2}}
	t.add("AT", "FROM", "TO", "BY", "REASON")
	for _, c := range said.Changes {
		t.add(timestamp(c.At), c.PreviousStatus, c.Status, c.Actor, c.Reason)
	}
	t.print(w)
}
