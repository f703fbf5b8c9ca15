package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/model"
)

const appLogsLong = `Print the output of all replicas of an app. Each line starts with the name of its replica.
Logs have no times, so retained output comes replica by replica, and new output as it
arrives. With --follow, this includes replicas that start later, until Ctrl-C.`

// AppLogsCommand returns `muster app logs`.
func AppLogsCommand(cli *kit.CLI) *cobra.Command {
	c := LogsCommand(cli, "APP")
	c.Short, c.Long = "Print the output of all replicas", appLogsLong
	c.Example = "  muster app logs web -f --tail 20"
	return c
}

// longestLine is the length in bytes after which a line is printed without waiting for its end.
const longestLine = 64 << 10

// mergedLogs prints the logs of several replicas line by line.
type mergedLogs struct {
	*kit.CLI
	api *client.Client
	raw bool
	mu  sync.Mutex // held while lines are printed
}

// printAppLogs prints the logs of an app's replicas until their ends, or with Follow until the app is gone or ctx ends.
func printAppLogs(
	ctx context.Context, cli *kit.CLI, api *client.Client, id model.AppID, o client.LogOptions, raw bool,
) error {
	if o.After != "" {
		return exit.UsageError("--after is a place in one log; give it with the name of a replica")
	}
	m := &mergedLogs{CLI: cli, api: api, raw: raw || !output.IsTerminal(cli.Std.Out)}
	readers, reading := errgroup.WithContext(ctx)
	seen := map[model.ServiceID]bool{}
	for first := true; ; first = false {
		services, err := api.AppServices(reading, id)
		if err != nil && model.CodeOf(err) != model.Unavailable || err != nil && first {
			if !first && model.CodeOf(err) == model.NotFound || reading.Err() != nil {
				err = nil
			}
			return ignoreCancel(errors.Join(err, readers.Wait()))
		}
		for _, s := range services {
			if !o.Follow {
				err = errors.Join(err, m.read(ctx, s, o))
			} else if o := o; !seen[s.ID] {
				seen[s.ID] = true
				readers.Go(func() error { return m.read(reading, s, o) })
			}
		}
		if !o.Follow {
			return ignoreCancel(err)
		}
		o.Tail = nil // all output of a later replica is new
		delay.Sleep(reading, kit.AppPollInterval/2)
	}
}

func ignoreCancel(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// read prints the log of one replica. A replica that was removed meanwhile is no error.
func (m *mergedLogs) read(ctx context.Context, s *client.Service, o client.LogOptions) error {
	rest := ""
	err := m.api.ServiceLogs(ctx, s.ID, o, func(p model.LogPiece) error {
		text := rest + p.Text
		end := strings.LastIndexByte(text, '\n') + 1
		if len(text)-end > longestLine {
			end = len(text)
		}
		rest = text[end:]
		return m.print(s, text[:end])
	})
	if model.CodeOf(err) == model.NotFound {
		err = nil
	}
	return errors.Join(err, m.print(s, rest))
}

func (m *mergedLogs) print(s *client.Service, text string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		var err error
		if m.Format == output.AsTable {
			if !m.raw {
				line = output.ReplaceControls(strings.TrimSuffix(line, "\r"), "\t")
			}
			_, err = fmt.Fprintf(m.Std.Out, "%s | %s\n", s.Name, line)
		} else {
			err = m.PrintRecord(struct {
				Replica string          `json:"replica"`
				Service model.ServiceID `json:"service"`
				Release int             `json:"release"`
				Text    string          `json:"text"`
			}{s.Name, s.ID, s.Replica.Release, line})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
