package server_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// openWithoutNATSAddress opens a server with the default settings of the feed, with which no other program reaches it.
func openWithoutNATSAddress(t *testing.T, dir string) *server.Server {
	t.Helper()
	options := server.Options{
		DataDir: dir,
		Listen:  "127.0.0.1:0",
		Keyless: true,
		Logger:  slog.New(slog.DiscardHandler),
		Feed:    server.FeedOptions{Publish: "jetstream"},
	}
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	s, err := server.Open(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func webEntryAt(address string) model.RegisterInput {
	return model.RegisterInput{Cluster: "prod", Protocol: "http", Service: "web", Address: address}
}

// The server starts NATS only if another program can reach it. Lookups, the limit of a TTL and the verification of the
// feed work without it.
func TestFeed_StartsNoNATSThatNobodyCanReach(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openWithoutNATSAddress(t, dir)
	stop := run(t, s)
	c := connect(t, s)

	if _, err := c.Register(t.Context(), webEntryAt("192.0.2.1")); err != nil {
		t.Fatal(err)
	}

	eventually(t, "a complete lookup has the entry", func() bool {
		found, err := c.Registrations(t.Context(), model.RegistrationFilter{Service: "web"}, false)
		return err == nil && len(found.Entries) == 1 && found.Complete
	})
	tooLong := webEntryAt("192.0.2.2")
	tooLong.TTL = new(25 * time.Hour)
	if _, err := c.Register(t.Context(), tooLong); model.CodeOf(err) != model.Invalid {
		t.Errorf("a TTL that a later stream would shorten: %v, want INVALID", err)
	}
	if findings, err := c.VerifyFeed(t.Context(), true); err != nil || len(findings) > 0 {
		t.Errorf("the verification found %v, %v, want nothing", findings, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "nats")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory of NATS: %v, want none", err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// Entries change while the server runs without NATS. When it gets an address for NATS again, the stream receives the
// new entries, and loses the outdated ones.
func TestFeed_AStreamCatchesUpAfterATimeWithoutNATS(t *testing.T) {
	t.Parallel()
	const outdated, present = "192.0.2.1", "192.0.2.2"
	dir := t.TempDir()
	wantStreamAt := func(url, address string) {
		t.Helper()
		feed := readFeed(t, url)
		eventually(t, "the stream has only "+address, func() bool {
			held := feed.held()
			return len(held) == 1 && held[0].Entry.Address == address
		})
	}
	first, url := openWithFeed(t, dir)
	stop := run(t, first)
	_, err := connect(t, first).Register(t.Context(), webEntryAt(outdated))
	if err != nil {
		t.Fatal(err)
	}
	wantStreamAt(url, outdated)
	if err := errors.Join(stop(), first.Close()); err != nil {
		t.Fatal(err)
	}

	second := openWithoutNATSAddress(t, dir)
	stop = run(t, second)
	c := connect(t, second)
	_, err = c.Register(t.Context(), webEntryAt(present))
	removal := model.DeregisterInput{Cluster: "prod", Protocol: "http", Service: "web", Address: outdated}
	_, removalErr := c.Deregister(t.Context(), removal)
	if err := errors.Join(err, removalErr, stop(), second.Close()); err != nil {
		t.Fatal(err)
	}

	third, url := openWithFeed(t, dir)
	stop = run(t, third)
	wantStreamAt(url, present)
	if err := stop(); err != nil {
		t.Error(err)
	}
}
