package kit

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// WatchHelp ends the help of every list command.
const WatchHelp = `

With --watch, the table is followed by one line per change, until Ctrl-C. After a lost
connection, the watch resumes without missing a change. With -o json, each event is one
line of JSON, as in muster watch; with -o yaml, one document.`

// Listing describes the list of a kind of object T with the filter F.
type Listing[T, F any] struct {
	Table  *output.Table                                 // with its header
	Widest map[int]string                                // by column: the longest value that a change may bring
	AddRow func(t *output.Table, object *T, note string) // note is appended to the status
	All    func(*client.Client, context.Context, *F) iter.Seq2[*T, error]
	Watch  func(*client.Client, context.Context, *F, client.WatchOptions, func(client.Event) error) error
	Object func(client.Event) *T // nil for an event without an object
}

// DeclareWatchFlag adds --watch to a list command.
func DeclareWatchFlag(f *pflag.FlagSet, watch *bool) {
	f.BoolVarP(watch, "watch", "w", false, "continue with one line per change")
}

// Print prints the objects that match filter. With watch, it then prints each change until ctx ends.
func (l Listing[T, F]) Print(ctx context.Context, cli *CLI, filter *F, watch bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if watch {
		return l.followChanges(ctx, cli, api, filter)
	}
	objects, err := Collect(l.All(api, ctx, filter))
	if err != nil {
		return err
	}
	return cli.PrintResult(objects, func(w io.Writer) { l.PrintTable(w, objects...) })
}

// PrintTable prints objects as the list command does.
func (l Listing[T, F]) PrintTable(w io.Writer, objects ...*T) {
	for _, object := range objects {
		l.AddRow(l.Table, object, "")
	}
	l.Table.Print(w)
}

func (l Listing[T, F]) followChanges(ctx context.Context, cli *CLI, api *client.Client, filter *F) error {
	l.Table.ReserveWidths(l.Widest)
	o := client.WatchOptions{StartOver: true}
	cli.ReportConnection(&o)
	complete := false // the current list was printed
	shown := shownServices{}
	err := l.Watch(api, ctx, filter, o, func(e client.Event) error {
		if cli.Format != output.AsTable {
			return cli.PrintEvent(e)
		}
		switch e.Type {
		case model.EventSynced:
			complete = true
		case client.EventRestart:
			complete = false
			l.Table.DropRows()
			clear(shown)
		}
		if object := l.Object(e); object != nil && shown.update(e, l.rowOf(object)) {
			l.AddRow(l.Table, object, gone(e))
		}
		if complete {
			l.Table.Print(cli.Std.Out)
		}
		return nil
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (l Listing[T, F]) rowOf(object *T) string {
	var table output.Table
	var text strings.Builder
	l.AddRow(&table, object, "")
	table.Print(&text)
	return text.String()
}

// shownServices has the last row of each service in a watched list.
type shownServices map[model.ServiceID]string

// update records an event, and reports whether it is worth a row. The server may repeat a service, and may take out one
// that it has never sent.
func (s shownServices) update(event client.Event, row string) bool {
	if event.Service == nil {
		return true
	}
	last, isShown := s[event.Service.ID]
	if event.Left {
		delete(s, event.Service.ID)
		return isShown
	}
	s[event.Service.ID] = row
	return !event.Derived || row != last
}

// GoneMark follows the status of an object that has left a watched list.
const GoneMark = " (gone)"

// gone returns a mark for objects that left the list.
func gone(e client.Event) string {
	if e.Left {
		return GoneMark
	}
	return ""
}

// Collect reads a sequence until its end or first error.
func Collect[T any](sequence iter.Seq2[*T, error]) ([]*T, error) {
	list := []*T{}
	for item, err := range sequence {
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	return list, nil
}
