package logs

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/model"
)

// logIDInProject is logID, which also finds the services of the selected project by their names.
func logIDInProject(
	ctx context.Context, cli *kit.CLI, api *client.Client, of Source, selected projectdir.Flags,
) (string, error) {
	if selected.Name != "" && !strings.Contains(of.ID, "/") {
		return logID(ctx, api, of.Kinds, selected.Name+"/"+model.AppNameOf(of.ID))
	}
	id, err := logID(ctx, api, of.Kinds, of.ID)
	if model.CodeOf(err) == model.NotFound && strings.Contains(of.Kinds, "APP") {
		if project, _, unknown := selected.Identify(cli); unknown == nil {
			if id, err := logID(ctx, api, of.Kinds, project+"/"+model.AppNameOf(of.ID)); err == nil {
				return id, nil
			}
		}
	}
	return id, err
}

// PrintProject prints the logs of all apps of a project: merged by time, or with --follow as they arrive.
func PrintProject(ctx context.Context, cli *kit.CLI, o client.LogOptions, flags *Flags) error {
	project, _, err := flags.Project.Identify(cli)
	if err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	apps, err := kit.Collect(api.AllApps(ctx, &model.AppFilter{Project: &project}))
	if err != nil {
		return err
	}
	if len(apps) == 0 {
		return model.Errorf(model.NotFound, "the project %s has no apps: deploy it with muster up", project)
	}
	var ids []string
	for _, app := range apps {
		ids = append(ids, string(app.ID))
	}
	return printMergedLogs(ctx, cli, api, ids, o, flags)
}

func printMergedLogs(
	ctx context.Context, cli *kit.CLI, api *client.Client, ids []string, o client.LogOptions, flags *Flags,
) error {
	printer := &appLogPrinter{CLI: cli, flags: flags}
	shared := *cli
	shared.Std.Err = LockedWriter{&printer.mu, cli.Std.Err}
	readers, reading := errgroup.WithContext(ctx)
	var queues []*lineQueue
	for _, id := range ids {
		q := &lineQueue{pieces: make(chan []appLine)}
		queues = append(queues, q)
		own := *flags
		if own.divert = printer.printAppLines; !o.Follow {
			own.divert = func(lines []appLine) error { return q.send(reading, lines) }
		}
		readers.Go(func() error {
			defer close(q.pieces)
			return printAppLogs(reading, &shared, api, id, o, &own)
		})
	}
	readers.Go(func() error { return mergeLines(queues, printer.printAppLines) })
	return readers.Wait()
}

// lineQueue has the lines of one app, in order.
type lineQueue struct {
	pieces chan []appLine
	lines  []appLine
}

func (q *lineQueue) send(ctx context.Context, lines []appLine) error {
	select {
	case q.pieces <- lines:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// hasEnded waits for the next line, or for the end of the log.
func (q *lineQueue) hasEnded() bool {
	for open := true; open && len(q.lines) == 0; {
		q.lines, open = <-q.pieces
	}
	return len(q.lines) == 0
}

func mergeLines(queues []*lineQueue, each func([]appLine) error) error {
	var merged []appLine
	for {
		if queues = slices.DeleteFunc(queues, (*lineQueue).hasEnded); len(queues) == 0 {
			return nil
		}
		q := slices.MinFunc(queues, func(a, b *lineQueue) int { return a.lines[0].Time.Compare(b.lines[0].Time) })
		merged = append(merged, q.lines[0])
		if q.lines = q.lines[1:]; len(q.lines) == 0 {
			if err := each(merged); err != nil {
				return err
			}
			merged = nil
		}
	}
}

// LockedWriter holds Lock during each write.
type LockedWriter struct {
	Lock *sync.Mutex
	To   io.Writer
}

// Write implements io.Writer.
func (w LockedWriter) Write(p []byte) (int, error) {
	w.Lock.Lock()
	defer w.Lock.Unlock()
	return w.To.Write(p)
}

// Request selects lines from the logs of several apps.
type Request struct {
	client.LogOptions
	Since, Until string // as the flags of muster logs
	// Print gets the lines: merged by time, or with Follow as they arrive.
	Print func([]model.LogLine) error
}

// Read passes the lines of apps or replicas to Print.
func (r Request) Read(ctx context.Context, cli *kit.CLI, api *client.Client, ids []string) error {
	flags := &Flags{lineFlags: lineFlags{since: r.Since, until: r.Until}}
	flags.divert = func(lines []appLine) error {
		plain := make([]model.LogLine, len(lines))
		for i, l := range lines {
			plain[i] = *l.LogLine
		}
		return r.Print(plain)
	}
	return printMergedLogs(ctx, cli, api, ids, r.LogOptions, flags)
}
