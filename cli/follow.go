package cli

import (
	"context"
	"errors"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// listLong ends the help of every list command.
const listLong = `

With --watch, the table is followed by one line per change, until Ctrl-C. After a lost
connection, the watch resumes without missing a change. With -o json, each event is one
line of JSON, as in muster watch; with -o yaml, one document.`

// following is a list command that continues with changes.
type following struct {
	table *table // with its header
	watch func(c *client.Client, o client.WatchOptions, each func(client.Event) error) error
	row   func(t *table, e client.Event) // adds a row for an event
}

func watchFlag(f *pflag.FlagSet, watch *bool) {
	f.BoolVarP(watch, "watch", "w", false, "continue with one line per change")
}

// follow prints the current list, then each change until ctx ends.
func (a *app) follow(ctx context.Context, f following) error {
	c, err := a.connect()
	if err != nil {
		return err
	}
	o := client.WatchOptions{StartOver: true}
	a.reportConnection(&o)
	complete := false // the current list was printed
	err = f.watch(c, o, func(e client.Event) error {
		if a.format != formatTable {
			return a.printEvent(e)
		}
		switch e.Type {
		case model.EventSynced:
			complete = true
		case client.EventRestart:
			complete = false
			f.table.drop()
		}
		f.row(f.table, e)
		if complete {
			f.table.print(a.std.Out)
		}
		return nil
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// reserve sets the width of columns to the longest expected values, because rows of changes are printed after the
// header.
func (t *table) reserve(words map[int]string) *table {
	t.least = map[int]int{}
	for column, word := range words {
		t.least[column] = len(word)
	}
	return t
}

const isGone = " (gone)"

// gone returns a mark for objects that left the list.
func gone(e client.Event) string {
	if e.Left {
		return isGone
	}
	return ""
}
