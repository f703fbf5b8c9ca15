package stack

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/logs"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// lineStyle is the form of the lines of a log.
type lineStyle struct {
	noPrefix, timestamps bool
	width                int
}

func (s *lineStyle) declare(f *pflag.FlagSet, timestampsShorthand string) {
	f.BoolVar(&s.noPrefix, "no-log-prefix", false, "omit the name of the replica")
	f.BoolVarP(&s.timestamps, "timestamps", timestampsShorthand, false, "print the time of each line")
}

func (s *lineStyle) makeRoom(a *liveApp) {
	s.width = max(s.width, len(fmt.Sprint(a.Name, "-", a.Replicas)))
}

func (s *lineStyle) printLines(stdout, stderr io.Writer, lines []model.LogLine) error {
	var text strings.Builder
	onTerminal := output.IsTerminal(stdout) || output.IsTerminal(stderr)
	for k, l := range lines {
		if !s.noPrefix {
			fmt.Fprintf(&text, "%-*s  | ", s.width, output.OneLine(l.Replica))
		}
		if s.timestamps {
			text.WriteString(l.Time.UTC().Format("2006-01-02T15:04:05.000000000Z "))
		}
		if onTerminal {
			l.Text = output.ReplaceControls(strings.TrimSuffix(l.Text, "\r"), "\t")
		}
		text.WriteString(l.Text + "\n")
		if k+1 < len(lines) && lines[k+1].Stream == l.Stream {
			continue
		}
		to := stdout
		if l.Stream == model.Stderr {
			to = stderr
		}
		if _, err := io.WriteString(to, text.String()); err != nil {
			return err
		}
		text.Reset()
	}
	return nil
}

// withLockedStreams returns a CLI through which several goroutines can print. Files allow that by themselves.
func withLockedStreams(cli *kit.CLI) *kit.CLI {
	locked, mu := *cli, &sync.Mutex{}
	for _, w := range []*io.Writer{&locked.Std.Out, &locked.Std.Err} {
		if _, isFile := (*w).(*os.File); !isFile {
			*w = logs.LockedWriter{Lock: mu, To: *w}
		}
	}
	return &locked
}

type composeLogs struct {
	logs.Request
	style lineStyle
	tail  string
	index int
}

func logsCommand(cc *composeCLI) *cobra.Command {
	l := &composeLogs{}
	c := &cobra.Command{
		Use:         "logs [SERVICE...]",
		Short:       "Print the log of services, with that of their previous replicas",
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return l.run(c.Context(), cc, args) },
	}
	f := c.Flags()
	f.BoolVarP(&l.Follow, "follow", "f", false, "continue with new output until the services have exited")
	f.StringVarP(&l.tail, "tail", "n", "all", "start `LINES` before the end of each replica's log")
	f.StringVar(&l.Since, "since", "", "print only lines from this `TIME` on, such as 10m or 2026-03-01T14:30:00Z")
	f.StringVar(&l.Until, "until", "", "print only lines before this `TIME`")
	l.style.declare(f, "t")
	declareIndex(f, &l.index)
	return c
}

func (l *composeLogs) run(ctx context.Context, cc *composeCLI, services []string) error {
	if lines, err := strconv.Atoi(l.tail); err == nil && lines >= 0 {
		l.Tail = &lines
	} else if err != nil && l.tail != "all" {
		return exit.UsageError("--tail takes a number, or all")
	}
	if l.index != 0 && len(services) != 1 {
		return exit.UsageError("--index needs the name of one service")
	}
	cc.CLI = withLockedStreams(cc.CLI)
	p, apps, err := cc.openApps(ctx, services)
	if err != nil {
		return err
	}
	var ids []string
	for _, a := range apps {
		l.style.makeRoom(a)
		ids = append(ids, string(a.ID))
	}
	l.Print = func(lines []model.LogLine) error {
		lines = slices.DeleteFunc(lines, func(line model.LogLine) bool {
			return l.index != 0 && !strings.HasSuffix(line.Replica, fmt.Sprint("-", l.index))
		})
		return l.style.printLines(cc.Std.Out, cc.Std.Out, lines)
	}
	if l.Follow = l.Follow && slices.ContainsFunc(apps, (*liveApp).mayWrite); l.Follow {
		return l.follow(ctx, p, services)
	}
	return l.Read(ctx, cc.CLI, p.api, ids)
}

func (a *liveApp) mayWrite() bool {
	return a.Status != model.AppCompleted && a.Status != model.AppFailed && a.Status != model.AppStopped
}

// follow also prints the services that are deployed later.
func (l *composeLogs) follow(ctx context.Context, p *liveProject, services []string) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	readers, reading := errgroup.WithContext(reading)
	followed, activity := map[model.AppID]bool{}, &logActivity{}
	err := p.poll(reading, func() (bool, error) {
		apps, _ := p.selectApps(services) // a service that was removed has ended
		for _, a := range apps {
			if request := l.Request; !followed[a.ID] {
				followed[a.ID] = true
				request.Print = activity.track(l.Print)
				readers.Go(func() error { return request.Read(reading, p.CLI, p.api, []string{string(a.ID)}) })
			}
		}
		l.Tail = nil
		return activity.hasEnded(slices.ContainsFunc(apps, (*liveApp).mayWrite)), nil
	})
	stop()
	if err = cmp.Or(readers.Wait(), err); ctx.Err() != nil {
		return exit.Status(exit.Interrupted)
	}
	return err
}

// lastLinesTime is the silence after which the log of a service that has ended counts as complete.
const lastLinesTime = 2 * time.Second

// logActivity knows when lines were last printed, or could last be written.
type logActivity struct {
	mu   sync.Mutex // held while printing
	last time.Time
}

func (a *logActivity) track(each func([]model.LogLine) error) func([]model.LogLine) error {
	return func(lines []model.LogLine) error {
		a.mu.Lock()
		defer a.mu.Unlock()
		err := each(lines)
		if len(lines) > 0 {
			a.last = time.Now()
		}
		return err
	}
}

func (a *logActivity) hasEnded(running bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if running || a.last.IsZero() {
		a.last = time.Now()
	}
	return time.Since(a.last) > lastLinesTime
}
