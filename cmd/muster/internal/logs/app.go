package logs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

// appLogPrinter prints the log of an app line by line.
type appLogPrinter struct {
	*kit.CLI
	api     *client.Client
	flags   *Flags
	options client.LogOptions
	filter  model.LogFilter
	app     *client.App // nil unless records are printed

	tailEnds map[model.ServiceID]time.Time // the time of the last line that printTails has printed

	unrecorded map[model.ServiceID]bool // replicas that are read from their own logs
	readers    errgroup.Group           // of these logs
	mu         sync.Mutex               // held while printing
	text       bytes.Buffer             // of one write; under mu
}

// printAppLogs prints the log of an app or of one replica until its end, or until ctx ends.
func printAppLogs(
	ctx context.Context, cli *kit.CLI, api *client.Client, id string, o client.LogOptions, flags *Flags,
) error {
	if o.After != "" {
		return exit.UsageError("--after is a position in one log; give it with the name of a replica, or use --since")
	}
	filter, err := flags.filter(time.Now())
	if err != nil {
		return err
	}
	p := &appLogPrinter{CLI: cli, api: api, flags: flags, options: o, filter: filter}
	p.unrecorded = map[model.ServiceID]bool{}
	p.tailEnds = map[model.ServiceID]time.Time{}
	app, err := p.selectApp(ctx, id)
	if err != nil {
		return err
	}
	if naming.IsInstanceID(string(app)) {
		p.app = &client.App{Name: id}
	} else if cli.Format != output.AsTable {
		if p.app, err = api.App(ctx, app); err != nil {
			return err
		}
	}
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	err = p.printRecorded(reading, app)
	if err != nil {
		cancel()
	}
	if err = cmp.Or(err, p.readers.Wait()); errors.Is(ctx.Err(), context.Canceled) {
		return nil
	}
	return err
}

// selectApp returns the app that an id means. For a replica, it restricts the filter to that.
func (p *appLogPrinter) selectApp(ctx context.Context, id string) (model.AppID, error) {
	if naming.IsAppID(id) {
		return model.AppID(id), nil
	}
	if p.filter.Access {
		return p.selectInstanceWithDomain(ctx, id)
	}
	if naming.IsServiceID(id) {
		s, err := p.api.Service(ctx, model.ServiceID(id))
		if err != nil {
			return "", err
		}
		if s.Replica != nil {
			p.filter.Service = s.ID
			p.noteFormerReplicas(s)
			return s.Replica.AppID, nil
		}
	}
	return "", exit.UsageError("--since, --until, --release, --stream, --grep and --timestamps need an app or a "+
		"replica, and %s is neither; omit them", id)
}

// selectInstanceWithDomain returns the id under which the server has the requests to an instance.
func (p *appLogPrinter) selectInstanceWithDomain(ctx context.Context, id string) (model.AppID, error) {
	domains, err := p.api.InstanceHosts(ctx, model.InstanceID(id))
	if err != nil && model.CodeOf(err) != model.NotFound {
		return "", err
	}
	if len(domains) == 0 {
		return "", exit.UsageError("--access needs an app, or an instance with a domain, and %s is neither; "+
			"see muster host list", id)
	}
	return domains[0].AppID, nil
}

// noteFormerReplicas says where the lines are if the filter reaches back before the start of a replica.
func (p *appLogPrinter) noteFormerReplicas(s *client.Service) {
	f := p.filter
	from := cmp.Or(f.Since, f.Until)
	if f.Release != 0 && f.Release != s.Replica.Release || from != nil && from.Before(s.CreatedAt) {
		p.printNote(fmt.Sprintf("%s is the replica %s of release %d; for the lines of previous replicas, name the app",
			s.Name, s.ID, s.Replica.Release))
	}
}

func (p *appLogPrinter) printRecorded(ctx context.Context, app model.AppID) error {
	o, lost := p.options, false
	tailed, err := p.tailedReplicas(ctx, app)
	if err != nil {
		return err
	}
	if tailed != nil {
		o.Tail = new(0)
	}
	o.OnDisconnect = func(err error, _ time.Duration) {
		if o.Follow && !lost {
			p.printNote(p.DescribeDisconnect(err) + "; reconnecting")
			lost = true
		}
	}
	return p.api.AppLogs(ctx, app, p.filter, o, func(piece model.AppLogPiece) error {
		if lost {
			p.printNote("reconnected")
			lost = false
		}
		for _, note := range piece.Notes {
			p.printNote(note)
		}
		for _, id := range piece.Unrecorded {
			s, err := p.api.Service(ctx, id)
			if err == nil {
				err = p.printUnrecorded(ctx, s)
			}
			if err != nil && model.CodeOf(err) != model.NotFound {
				return err
			}
		}
		if err := p.printTails(ctx, app, tailed); err != nil {
			return err
		}
		tailed = nil
		p.options.Tail = nil // all output of a later replica is new
		// After a restart of its process, both logs have the lines of such a replica.
		return p.printLines(slices.DeleteFunc(piece.Lines, func(l model.LogLine) bool {
			return p.unrecorded[l.Service] || p.isInTail(l)
		}))
	})
}

func (p *appLogPrinter) printNote(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Notify("%s", output.OneLine(text))
}

// lineRecord is a line in -o json and -o yaml. A line of an unrecorded replica has neither time nor stream.
type lineRecord struct {
	Time    time.Time       `json:"time,omitzero"`
	Project string          `json:"project"`
	App     string          `json:"app"`
	Node    model.NodeID    `json:"node"`
	Replica string          `json:"replica"`
	Service model.ServiceID `json:"service"`
	Release int             `json:"release"`
	Stream  model.LogStream `json:"stream,omitempty"`
	Text    string          `json:"text"`
}

// printLines prints lines of the printer's own app.
func (p *appLogPrinter) printLines(lines []model.LogLine) error {
	owned := make([]appLine, len(lines))
	for i := range lines {
		owned[i] = appLine{&lines[i], p.app}
	}
	return p.printAppLines(owned)
}

// appLine is a line with its app, which is nil unless records are printed.
type appLine struct {
	*model.LogLine
	app *client.App
}

func (p *appLogPrinter) printAppLines(lines []appLine) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.flags.divert != nil {
		return p.flags.divert(lines)
	}
	p.text.Reset()
	if p.Format == output.AsTable {
		p.formatText(lines)
	} else if err := p.formatRecords(lines); err != nil {
		return err
	}
	_, err := p.text.WriteTo(p.Std.Out)
	return err
}

func (p *appLogPrinter) formatText(lines []appLine) {
	raw := p.flags.Raw || !output.IsTerminal(p.Std.Out)
	var prefix string
	for i, l := range lines {
		if i == 0 || l.Replica != lines[i-1].Replica {
			prefix = output.OneLine(l.Replica) + " | "
		}
		p.text.WriteString(prefix)
		if p.flags.timestamps && !l.Time.IsZero() {
			p.text.WriteString(l.Time.UTC().Format("2006-01-02T15:04:05.000Z "))
		}
		if raw {
			p.text.WriteString(l.Text)
		} else {
			p.text.WriteString(output.ReplaceControls(strings.TrimSuffix(l.Text, "\r"), "\t"))
		}
		p.text.WriteByte('\n')
	}
}

func (p *appLogPrinter) formatRecords(lines []appLine) error {
	buffered := *p.CLI
	buffered.Std.Out = &p.text
	for _, l := range lines {
		err := buffered.PrintRecord(lineRecord{
			Time:    l.Time,
			Project: cmp.Or(l.app.Project, model.DefaultProject),
			App:     l.app.Name,
			Node:    l.Node,
			Replica: l.Replica,
			Service: l.Service,
			Release: l.Release,
			Stream:  l.Stream,
			Text:    l.Text,
		})
		if err != nil {
			return err
		}
	}
	return nil
}
