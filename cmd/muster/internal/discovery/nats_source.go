//go:build linux && !client

package discovery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/render"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// lostStreamPause is the time before a watch begins again after its stream was missing or recreated.
const lostStreamPause = time.Second

const noStreamAdvice = "start the server that publishes to it, or check --registration-stream"

// natsSource reads the feed from NATS, and presents it in the types of muster's client.
type natsSource struct {
	cli      *kit.CLI
	stream   *registration.Stream
	streamID string
}

var _ render.StreamSource = (*natsSource)(nil)

// openNATS connects to NATS. It fails only for flags that can never work.
func openNATS(cli *kit.CLI, flags *natsFlags, log *slog.Logger) (render.Source, func(), error) {
	connect := registration.ConnectOptions{
		URL:         flags.url,
		Context:     flags.context,
		Credentials: flags.credentials,
		Logger:      log,
	}
	if err := connect.Validate(); err != nil {
		return nil, nil, err
	}
	stream := registration.StreamOptions{Name: flags.stream, ReportRefreshes: true, Logger: log}
	if err := stream.Validate(); err != nil {
		return nil, nil, err
	}
	if flags.tokenFile != "" {
		token, err := keyfile.ReadText(flags.tokenFile)
		if err != nil {
			return nil, nil, exit.UsageError("--nats-token-file: %v", err)
		}
		connect.Token = strings.TrimSpace(string(token))
	}
	conn, err := registration.Connect(connect)
	if err != nil {
		return nil, nil, err
	}
	return &natsSource{cli: cli, stream: registration.NewStream(conn, stream)}, conn.Close, nil
}

func (s *natsSource) StreamID() string { return s.streamID }

func (s *natsSource) RetiredEntries(ctx context.Context, entries []*model.Entry) ([]*model.Entry, error) {
	return registration.FindRetired(ctx, s.stream, entries)
}

func (s *natsSource) Registrations(
	ctx context.Context, filter model.RegistrationFilter, preferred bool,
) (*client.Entries, error) {
	if s.cli.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.cli.Timeout)
		defer cancel()
	}
	listing, err := registration.Lookup(ctx, s.stream, filter)
	switch {
	case errors.Is(err, registration.ErrNoStream):
		return nil, model.Errorf(model.Unavailable, "%w; %s", err, noStreamAdvice)
	case errors.Is(err, registration.ErrUnavailable):
		return nil, model.Errorf(model.Unavailable, "%w", err)
	case err != nil:
		return nil, err
	}
	s.streamID = listing.StreamID
	if preferred {
		listing.Entries = model.PreferredEntries(listing.Entries)
	}
	found := &client.Entries{Entries: []*client.Entry{}, Complete: true, AsOf: time.Now().UTC()}
	for _, entry := range listing.Entries {
		found.Entries = append(found.Entries, clientEntry(entry))
	}
	return found, nil
}

// WatchRegistrations follows the feed until ctx ends, and prints what interrupts it. After the stream was lost, it
// sends a restart and the entries of the new stream. Of the options, it uses only FromNow.
func (s *natsSource) WatchRegistrations(
	ctx context.Context, filter *model.RegistrationFilter, options client.WatchOptions, each func(client.Event) error,
) error {
	if filter == nil {
		filter = &model.RegistrationFilter{}
	}
	w := &natsWatch{source: s, options: options, each: each, printed: map[string]bool{}}
	for {
		err := registration.Watch(ctx, s.stream, *filter, w.forward)
		switch {
		case errors.Is(err, registration.ErrNoStream):
			w.reportProblem(err, "waiting for it")
		case errors.Is(err, registration.ErrRecreated):
			w.reportProblem(err, "the watch begins again")
		default:
			return err
		}
		w.isSynced, w.needsRestart = false, w.hasDelivered
		if !delay.Sleep(ctx, lostStreamPause) {
			return ctx.Err()
		}
	}
}

// natsWatch converts the events of registration.Watch to those that a server would send.
type natsWatch struct {
	source  *natsSource
	options client.WatchOptions // the source prints interruptions itself, so the hooks should not
	each    func(client.Event) error

	isSynced     bool            // all entries of the present stream were read
	hasDelivered bool            // each was called
	needsRestart bool            // the delivered events came from a stream that is gone
	printed      map[string]bool // the problems of the present interruption
}

func (w *natsWatch) forward(event registration.Event) error {
	switch event.Type {
	case registration.EventInterrupted:
		w.reportProblem(event.Err, "trying again")
		return nil
	case registration.EventSynced:
		if len(w.printed) > 0 {
			w.source.cli.Notify("the discovery feed can be read again")
			clear(w.printed)
		}
		if w.options.OnConnect != nil {
			w.options.OnConnect()
		}
		if w.isSynced { // after a reconnect, the missed changes came as ordinary events
			return nil
		}
		w.isSynced, w.source.streamID = true, event.StreamID
		return w.deliver(client.Event{Type: model.EventSynced})
	}
	if w.options.FromNow && !w.isSynced {
		return nil
	}
	change := client.Event{
		Type:         model.EventChange,
		At:           event.At,
		Kind:         model.KindRegistration,
		ObjectID:     event.Entry.ObjectID(),
		Status:       string(event.Entry.Status),
		Reason:       string(event.Reason),
		Left:         event.Type == registration.EventRemove || event.Type == registration.EventWithdraw,
		Registration: clientEntry(event.Entry),
	}
	switch {
	case event.Type == registration.EventRefresh, event.Type == registration.EventWithdraw:
		change.Type = model.EventProgress
	case !w.isSynced && !change.Left:
		change.Type = model.EventPresent
	}
	return w.deliver(change)
}

func (w *natsWatch) deliver(event client.Event) error {
	if w.needsRestart {
		w.needsRestart = false
		if err := w.each(client.Event{Type: client.EventRestart}); err != nil {
			return err
		}
	}
	w.hasDelivered = true
	return w.each(event)
}

// reportProblem prints a problem once during an interruption, although each attempt reports it.
func (w *natsWatch) reportProblem(err error, nextStep string) {
	if w.options.OnDisconnect != nil {
		w.options.OnDisconnect(err, lostStreamPause)
	}
	text := err.Error() + "; " + nextStep
	if !w.printed[text] {
		w.printed[text] = true
		w.source.cli.Notify("%s", output.OneLine(output.Redact(text)))
	}
}

// clientEntry converts an entry of the stream to the form in which a server returns entries of other publishers.
func clientEntry(entry *model.Entry) *client.Entry {
	converted := &client.Entry{
		Key:          entry.Key,
		Cluster:      entry.Cluster,
		Protocol:     entry.Protocol,
		Service:      entry.Service,
		Address:      entry.Address,
		Port:         entry.Port,
		Priority:     entry.Priority,
		Annotations:  &model.Map{},
		Origin:       entry.Origin,
		Owners:       entry.Owners,
		Status:       entry.Status,
		RegisteredAt: entry.RegisteredAt,
	}
	maps.Copy(*converted.Annotations, entry.Annotations)
	if entry.TTL != nil {
		converted.Ttl = model.FormatRegistrationTTL(*entry.TTL)
	}
	return converted
}
