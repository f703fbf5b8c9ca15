package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/keyfile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/registry"
)

// feedDir is the directory of the embedded NATS server's data, in the data directory.
const feedDir = "nats"

// FeedOptions are the settings of the discovery feed. The zero value publishes nothing. With Publish alone, the server
// runs an embedded NATS server that is not reachable from outside the process.
type FeedOptions struct {
	Publish     string        // jetstream, nats (best effort) or noop (disabled); default: noop
	Listen      string        // address of the embedded NATS server for other clients; default: none
	TokenFile   string        // file with the token of these clients, readable only by its owner
	URL         string        // URL of an external NATS server or cluster; default: none, use the embedded one
	Context     string        // context of the nats CLI with URL and credentials; default: none
	Credentials string        // file with the JWT and seed of a NATS user; default: none
	Stream      string        // name of the stream; default: registration.DefaultStream
	Replicas    int           // 1 to 5; default: 1
	MaxAge      time.Duration // lifetime of entries without a TTL; default: registration.DefaultMaxAge
}

// Validate checks the settings.
func (o *FeedOptions) Validate() error {
	feed := o.feed("")
	feed.Origin, feed.Embedded.Token = "x", "x" // set later
	return feed.Validate()
}

// feed converts the settings to those of package registration.
func (o *FeedOptions) feed(dir string) registration.FeedOptions {
	kind := registration.Kind(o.Publish)
	if kind == "" {
		kind = registration.Noop
	}
	return registration.FeedOptions{
		Kind:     kind,
		Embedded: registration.EmbeddedOptions{Dir: dir, Listen: o.Listen},
		Connect:  registration.ConnectOptions{URL: o.URL, Context: o.Context, Credentials: o.Credentials},
		Stream:   registration.StreamOptions{Name: o.Stream, Replicas: o.Replicas, MaxAge: o.MaxAge},
	}
}

// token reads the token for clients of the embedded NATS server.
func (o *FeedOptions) token() (string, error) {
	if o.TokenFile == "" {
		return "", nil
	}
	text, err := keyfile.ReadText(o.TokenFile)
	if err != nil {
		return "", fmt.Errorf("--nats-token-file: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

// discovery publishes the entries of this cluster and follows those of other clusters.
type discovery struct {
	registry *registry.Registry
	origin   string
	feed     *registration.Feed // nil until open
	foreign  *foreign

	mu   sync.Mutex
	kept bool // Keep has set the entries

	reachability feedReachability
}

// open connects to the feed. It retries an unreachable server indefinitely and returns only errors in the settings.
func (d *discovery) open(ctx context.Context, t *term) error {
	r, o, host := t.registry, t.options, t.feedHost
	d.registry, d.origin = r, r.ServerInfo().ClusterUID
	d.reachability.registry = r
	d.foreign = &foreign{d: d, news: map[string]registry.Foreign{}, seen: map[string]bool{}, due: make(chan struct{}, 1)}
	settings := o.Feed.feed(filepath.Join(o.DataDir, feedDir))
	settings.Origin, settings.Follower, settings.Logger = d.origin, d.foreign, o.Logger
	settings.OnState, settings.Permit = d.reachability.setStream, t.members.awaitLease
	if settings.Embedded.Listen = ""; host.Listens() {
		settings.Connect.Host = host
	}
	feed, err := registration.OpenFeed(ctx, settings)
	if err != nil {
		return fmt.Errorf("open the discovery feed: %w", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.feed = feed
	return nil
}

// Keep replaces the set of published entries. An entry that may not be refreshed, and that this process has not
// published, is left in the feed until it expires.
func (d *discovery) Keep(entries []registry.FeedEntry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.feed == nil {
		return // not open: the registry does not run yet
	}
	wanted, spared := d.sort(entries)
	d.kept = true
	d.feed.Replace(wanted, spared...)
}

// Update changes some of the entries that Keep set.
func (d *discovery) Update(changed []registry.FeedEntry, removed []*model.Registration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.kept {
		return // Keep has set nothing that could change
	}
	changes, spared := d.sort(changed)
	for _, e := range removed {
		changes[registration.Subject(e)] = nil
	}
	d.feed.Update(changes, spared...)
}

// sort divides entries into those to publish, by subject, and the subjects of those to leave in the feed until they
// expire.
func (d *discovery) sort(entries []registry.FeedEntry) (wanted map[string]*model.Registration, spared []string) {
	wanted = make(map[string]*model.Registration, len(entries))
	for _, e := range entries {
		if subject := registration.Subject(e.Registration); e.Refresh || d.feed.Desires(subject) {
			wanted[subject] = e.Registration
		} else {
			spared = append(spared, subject)
		}
	}
	return wanted, spared
}

// run publishes and follows entries until ctx ends.
func (d *discovery) run(ctx context.Context) error {
	if d.kind() == registration.Noop {
		d.registry.FeedSynced()
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, work := range []func(context.Context) error{d.feed.Run, d.foreign.run} {
		group.Go(func() error {
			if err := work(ctx); err != nil && ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	return group.Wait()
}

func (d *discovery) kind() registration.Kind { return d.feed.Kind() }

func (d *discovery) close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.feed == nil {
		return nil
	}
	return d.feed.Close()
}

// foreignBatch limits the number of foreign entries in one commit.
const foreignBatch = 500

// foreign passes entries of other clusters to the registry in batches, only the latest state of each subject.
type foreign struct {
	d   *discovery
	due chan struct{}

	mu     sync.Mutex
	news   map[string]registry.Foreign
	seen   map[string]bool // current foreign subjects
	synced bool            // the stream was read to its end, but not all of it is committed
	begun  bool            // the initial state was committed since the server started
}

// Put receives an entry. An entry of this cluster replaces a foreign one on the same subject.
func (f *foreign) Put(m registration.Message) {
	if m.Entry == nil {
		return
	}
	if m.Origin == f.d.origin {
		if f.has(m.Subject) {
			f.tell(registry.Foreign{Subject: m.Subject, Reason: "this cluster has written over it"}, false)
		}
		return
	}
	f.tell(registry.Foreign{Subject: m.Subject, Entry: m.Entry, Origin: m.Origin}, true)
}

// Gone receives the removal of an entry.
func (f *foreign) Gone(gone registration.Departure) {
	f.tell(registry.Foreign{Subject: gone.Subject, Reason: string(gone.Reason)}, false)
}

func (f *foreign) has(subject string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.seen[subject]
}

func (f *foreign) tell(n registry.Foreign, there bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.news[n.Subject] = n
	if there {
		f.seen[n.Subject] = true
	} else {
		delete(f.seen, n.Subject)
	}
	f.raise()
}

// Synced is called when the stream has been read to its end.
func (f *foreign) Synced() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.synced = true
	f.raise()
}

// Lost is called when the stream cannot be followed.
func (f *foreign) Lost(err error) {
	f.mu.Lock()
	f.synced = false
	f.mu.Unlock()
	reason := err.Error()
	if !errors.Is(err, registration.ErrUnavailable) { // whose text says so itself
		reason = "the discovery feed cannot be followed: " + reason
	}
	f.d.reachability.setFollower(reason)
}

func (f *foreign) raise() {
	select {
	case f.due <- struct{}{}:
	default:
	}
}

func (f *foreign) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.due:
		}
		for f.step(ctx) {
		}
	}
}

// step commits a batch of entries and reports whether more are waiting.
func (f *foreign) step(ctx context.Context) bool {
	f.mu.Lock()
	var batch []registry.Foreign
	for subject, n := range f.news {
		if len(batch) == foreignBatch {
			break
		}
		batch = append(batch, n)
		delete(f.news, subject)
	}
	settle := len(f.news) == 0 && f.synced
	if settle && !f.begun {
		batch = append(batch, f.vanishedLocked()...)
	}
	f.mu.Unlock()
	if len(batch) > 0 {
		if err := f.d.registry.TakeForeign(ctx, batch); err != nil {
			f.giveBack(batch)
			return delay.Sleep(ctx, time.Second)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if settle && f.synced && len(f.news) == 0 {
		f.synced, f.begun = false, true
		f.d.reachability.setFollower("")
	}
	return len(f.news) > 0
}

// vanishedLocked returns the entries that were removed while the server was down.
func (f *foreign) vanishedLocked() (gone []registry.Foreign) {
	for _, subject := range f.d.registry.ForeignSubjects() {
		if !f.seen[subject] {
			gone = append(gone, registry.Foreign{Subject: subject, Reason: "it went while the server was away"})
		}
	}
	return gone
}

// giveBack queues the entries of a failed batch again, except those with newer updates.
func (f *foreign) giveBack(batch []registry.Foreign) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range batch {
		if _, newer := f.news[n.Subject]; !newer {
			f.news[n.Subject] = n
		}
	}
}

// CheckTTL refuses a TTL that the stream would silently shorten. Without JetStream it accepts any.
func (d *discovery) CheckTTL(field string, ttl *time.Duration) error {
	d.mu.Lock()
	feed := d.feed
	d.mu.Unlock()
	if feed == nil || feed.Kind() != registration.JetStream {
		return nil
	}
	return registration.CheckTTL(field, ttl, feed.MaxAge())
}

// Flaw returns what is wrong with a reachable feed, and since when.
func (d *discovery) Flaw() (string, time.Time) {
	d.mu.Lock()
	feed := d.feed
	d.mu.Unlock()
	if feed == nil {
		return "", time.Time{}
	}
	return feed.Flaw()
}

// Verify compares the feed with the entries that this cluster should have there, and repairs it if repair is true. It
// returns CONFLICT if the server publishes nothing to JetStream.
func (d *discovery) Verify(ctx context.Context, repair bool) ([]model.FeedFinding, error) {
	if d.kind() != registration.JetStream {
		return nil, model.Errorf(model.Conflict, "the server does not publish to JetStream, so there is nothing to verify: set --registration-publish=jetstream")
	}
	if fault := d.reachability.streamFault(); fault != "" {
		return nil, model.Errorf(model.Unavailable, "%s", fault)
	}
	if refusal, _ := d.feed.Keeper.Flaw(); refusal != "" && repair {
		return nil, model.Errorf(model.Conflict, "the discovery feed cannot be repaired: %s", refusal)
	}
	found, err := d.feed.Verify(ctx, repair)
	if errors.Is(err, registration.ErrUnavailable) {
		return nil, model.Errorf(model.Unavailable, "%w", err)
	}
	if err != nil {
		return nil, err
	}
	findings := make([]model.FeedFinding, len(found))
	for i, f := range found {
		findings[i] = model.FeedFinding{Subject: f.Subject, Damage: string(f.Damage)}
	}
	return findings, nil
}
