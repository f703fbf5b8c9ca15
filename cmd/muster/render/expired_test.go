package render_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/render"
	"github.com/muster-cloud/muster/model"
)

// streamSource is a source that reads NATS.
type streamSource struct{ *source }

func (streamSource) StreamID() string { return "stream-1" }

func (streamSource) RetiredEntries(context.Context, []*model.Entry) ([]*model.Entry, error) {
	return nil, nil
}

// runningRender is a renderer that runs in virtual time until the test ends. Its file lists addresses, and may become
// empty. Its log is the file log in its directory.
type runningRender struct{ *kept }

func startRender(t *testing.T, k *kept, source render.Source) runningRender {
	log, err := os.Create(filepath.Join(k.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	k.target.AllowEmpty = true
	options := render.Options{Log: slog.New(slog.NewTextHandler(log, nil)), MetricsFile: filepath.Join(k.dir, "metrics")}
	renderer, err := render.New(source, []render.Target{k.target}, options)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- renderer.Run(t.Context(), client.WatchOptions{}) }()
	t.Cleanup(func() {
		if err := errors.Join(<-ended, log.Close()); !errors.Is(err, context.Canceled) {
			t.Errorf("it ended with %v", err)
		}
	})
	return runningRender{k}
}

const addresses = `{{ range registrations "prod" "http" "web" "*" }}{{ .Address }} {{ end }}`

// renderFromStream starts a renderer that reads these entries from NATS, and waits for its first file.
func renderFromStream(t *testing.T, entries ...*client.Entry) runningRender {
	k := keep(t, addresses)
	k.source.set(entries...)
	k.source.events = make(chan client.Event)
	running := startRender(t, k, streamSource{k.source})
	synctest.Sleep(time.Minute)
	return running
}

// entryFrom returns an entry as the stream has it. Only muster clusters have an origin.
func entryFrom(origin, address string) *client.Entry {
	entry := at(address)
	entry.Own, entry.Owners, entry.Origin = false, nil, origin
	return entry
}

func (r runningRender) expire(entries ...*client.Entry) {
	for _, entry := range entries {
		r.source.events <- client.Event{
			Type: model.EventChange, Registration: entry, Left: true, Reason: "MaxAge", At: time.Now(),
		}
	}
}

func (r runningRender) publish(entry *client.Entry) {
	r.source.events <- client.Event{Type: model.EventChange, Registration: entry, At: time.Now()}
}

func (r runningRender) refresh(entry *client.Entry, at time.Time) {
	r.source.events <- client.Event{Type: model.EventProgress, Registration: entry, At: at}
}

func (r runningRender) readBeside(name string) string {
	synctest.Wait()
	text, _ := os.ReadFile(filepath.Join(r.dir, name))
	return string(text)
}

// rendered is the text of the file, and the value of muster_render_failing.
type rendered struct {
	File      string
	IsFailing bool
}

func (r runningRender) wantAfter(span time.Duration, want rendered) {
	r.t.Helper()
	time.Sleep(span)
	isFailing := strings.Contains(r.readBeside("metrics"), `muster_render_failing{file="`+r.path+`"} 1`)
	if got := (rendered{File: r.read(), IsFailing: isFailing}); got != want {
		r.t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestRun_KeepsExpiredEntriesUntil30SecondsAfterTheirClusterReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		works, hasFailed := entryFrom("c-1", "10.0.0.1"), entryFrom("c-1", "10.0.0.2")
		r := renderFromStream(t, works, hasFailed)

		r.expire(works, hasFailed)
		r.wantAfter(time.Hour, rendered{File: "10.0.0.1 10.0.0.2 ", IsFailing: true})
		if log := r.readBeside("log"); strings.Count(log, "level=WARN") != 1 || !strings.Contains(log, "origin=c-1") {
			t.Errorf("want one warning that names the cluster:\n%s", log)
		}

		r.publish(works)
		r.wantAfter(29*time.Second, rendered{File: "10.0.0.1 10.0.0.2 ", IsFailing: true})
		r.wantAfter(2*time.Second, rendered{File: "10.0.0.1 "})
	})
}

// The main site may have died together with its server. So its expired entry gives way for good to a live entry of
// another cluster, and to a backup that outlasts it.
func TestRun_DropsAnExpiredEntryThatAnotherCanReplace(t *testing.T) {
	const mainPriority, backupPriority = 10, 100
	for name, c := range map[string]struct {
		origin, ttl string
		priority    int
		wantFile    string
	}{
		"a backup of another cluster":          {"c-2", "30s", backupPriority, "10.0.0.2 "},
		"an equal entry of another cluster":    {"c-2", "30s", mainPriority, "10.0.0.2 "},
		"a backup with a longer TTL":           {"c-1", "1m", backupPriority, "10.0.0.2 "},
		"a backup that is about to expire too": {"c-1", "30s", backupPriority, "10.0.0.1 10.0.0.2 "},
		"an equal entry with a longer TTL":     {"c-1", "1m", mainPriority, "10.0.0.1 10.0.0.2 "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				main, other := entryFrom("c-1", "10.0.0.1"), entryFrom(c.origin, "10.0.0.2")
				main.Priority, main.Ttl = mainPriority, "30s"
				other.Priority, other.Ttl = c.priority, c.ttl
				r := renderFromStream(t, main, other)

				r.expire(main)
				time.Sleep(30 * time.Second)
				r.expire(other)

				r.wantAfter(time.Minute, rendered{File: c.wantFile, IsFailing: true})
			})
		})
	}
}

func TestRun_DropsAnExpiredEntryThatItsServerWithdraws(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		only := entryFrom("c-1", "10.0.0.1")
		r := renderFromStream(t, only)
		r.expire(only)
		r.wantAfter(time.Minute, rendered{File: "10.0.0.1 ", IsFailing: true})

		r.source.events <- client.Event{Type: model.EventProgress, Registration: only, Left: true, Reason: "Remove"}

		r.wantAfter(time.Minute, rendered{File: ""})
	})
}

func TestRun_StopsFailingWhenAllExpiredEntriesAreBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		web := entryFrom("c-1", "10.0.0.1")
		r := renderFromStream(t, web)
		r.expire(web)
		r.wantAfter(time.Minute, rendered{File: "10.0.0.1 ", IsFailing: true})

		r.publish(web)
		r.wantAfter(time.Second, rendered{File: "10.0.0.1 "})
		r.wantAfter(48*time.Hour, rendered{File: "10.0.0.1 "})
	})
}

func TestRun_KeepsExpiredEntriesForAtMost24Hours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		web := entryFrom("c-1", "10.0.0.1")
		r := renderFromStream(t, web)

		r.expire(web)
		r.wantAfter(24*time.Hour-time.Second, rendered{File: "10.0.0.1 ", IsFailing: true})
		r.wantAfter(2*time.Second, rendered{File: ""})
	})
}

func TestRun_KeepsNeitherRemovedEntriesNorThoseOfOtherPublishers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ofMuster, ofOthers := entryFrom("c-1", "10.0.0.1"), entryFrom("", "10.0.0.2")
		r := renderFromStream(t, ofMuster, ofOthers)

		r.expire(ofOthers)
		r.wantAfter(time.Second, rendered{File: "10.0.0.1 "})
		r.source.events <- client.Event{Type: model.EventChange, Registration: ofMuster, Left: true, Reason: "Remove"}
		r.wantAfter(2*time.Second, rendered{File: ""})
	})
}

// A refresh shows that a cluster has returned, unless it is older than the expiry or comes from another cluster.
func TestRun_OnlyANewMessageOfTheSameClusterEndsTheHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shortLived, longLived := entryFrom("c-1", "10.0.0.1"), entryFrom("c-1", "10.0.0.2")
		ofAnotherCluster := entryFrom("c-2", "10.0.0.3")
		ofAnotherCluster.Service = "another-name"
		r := renderFromStream(t, shortLived, longLived, ofAnotherCluster)
		r.expire(shortLived)

		r.refresh(longLived, time.Now().Add(-time.Minute))
		r.refresh(ofAnotherCluster, time.Now().Add(time.Second))
		r.wantAfter(time.Hour, rendered{File: "10.0.0.1 10.0.0.2 ", IsFailing: true})

		r.refresh(longLived, time.Now())
		r.wantAfter(31*time.Second, rendered{File: "10.0.0.2 "})
	})
}

// Otherwise the requests for web would reach the other service.
func TestRun_DropsAnExpiredEntryWhoseAddressAnotherClusterReuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		web := entryFrom("c-1", "10.0.0.1")
		r := renderFromStream(t, web)
		r.expire(web)
		admin := entryFrom("c-2", "10.0.0.1")
		admin.Key, admin.Service = "admin", "admin"

		r.publish(admin)

		r.wantAfter(time.Minute, rendered{File: ""})
	})
}

// Without a connection, the renderer can't see which entries the returned cluster has published again.
func TestRun_DropsNoExpiredEntryWhileNATSIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := entryFrom("c-1", "10.0.0.1"), entryFrom("c-1", "10.0.0.2")
		r := renderFromStream(t, first, second)
		r.expire(first, second)
		time.Sleep(time.Minute)
		r.publish(first)

		r.source.hooks.OnDisconnect(errors.New("lost"), time.Second)
		r.wantAfter(time.Hour, rendered{File: "10.0.0.1 10.0.0.2 ", IsFailing: true})
		r.source.hooks.OnConnect()
		r.wantAfter(time.Second, rendered{File: "10.0.0.1 "})
	})
}

// stuckSource is a source whose watch delivers its entries, but never SYNCED.
type stuckSource struct {
	*source
	failure error // of its connection; nil: none
}

func (s stuckSource) WatchRegistrations(
	ctx context.Context, _ *model.RegistrationFilter, options client.WatchOptions, each func(client.Event) error,
) error {
	for _, entry := range s.entries {
		_ = each(client.Event{Type: model.EventPresent, Registration: entry})
	}
	if s.failure != nil {
		options.OnDisconnect(s.failure, time.Second)
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestRun_SaysWhyItHasNoFirstResultAfter10Seconds(t *testing.T) {
	for _, test := range []struct {
		name       string
		entries    int
		failure    error
		wantReason string
	}{
		{name: "slow reading", entries: 3, wantReason: "has not been read completely (entries so far: 3)"},
		{name: "no connection", failure: errors.New("connection refused"), wantReason: "connection refused"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := keep(t, addresses)
				k.source.set(entries(test.entries)...)
				r := startRender(t, k, stuckSource{k.source, test.failure})

				time.Sleep(9 * time.Second)
				if log := r.readBeside("log"); log != "" {
					t.Errorf("after 9 s, the log has %s", log)
				}
				time.Sleep(time.Second)
				if log := r.readBeside("log"); !strings.Contains(log, test.wantReason) {
					t.Errorf("log = %q, want %q", log, test.wantReason)
				}
			})
		})
	}
}

// revokedSource refuses its watch for good after a minute.
type revokedSource struct{ *source }

func (s revokedSource) WatchRegistrations(
	ctx context.Context, f *model.RegistrationFilter, o client.WatchOptions, each func(client.Event) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_ = s.source.WatchRegistrations(ctx, f, o, each)
	return model.Errorf(model.Forbidden, "the key was revoked")
}

func TestRun_SetsTheMetricWhenItsWatchIsRefusedForGood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := keep(t, addresses)
		k.source.set(at("10.0.0.1"))
		options := render.Options{Log: slog.New(slog.DiscardHandler), MetricsFile: filepath.Join(k.dir, "metrics")}
		renderer, err := render.New(revokedSource{k.source}, []render.Target{k.target}, options)
		if err != nil {
			t.Fatal(err)
		}

		err = renderer.Run(t.Context(), client.WatchOptions{})

		if model.CodeOf(err) != model.Forbidden {
			t.Errorf("it ended with %v", err)
		}
		runningRender{k}.wantAfter(0, rendered{File: "10.0.0.1 ", IsFailing: true})
	})
}
