package server_test

import (
	"errors"
	"testing"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store"
)

func TestDrill_PublishesToNoOutsideFeed(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	outside, url := openWithFeed(t, t.TempDir())
	defer run(t, outside)()
	feed := readFeed(t, url)
	o := server.Options{DataDir: t.TempDir(), Feed: server.FeedOptions{Publish: "jetstream", URL: url}}
	db, err := store.Open(t.Context(), store.Options{Dir: o.DataDir})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(drill.Begin(t.Context(), db), db.Close()); err != nil {
		t.Fatal(err)
	}
	for _, service := range []string{"drill", "real"} {
		s := open(t, o)
		defer run(t, s)()
		in := model.RegisterInput{Cluster: "prod", Protocol: "http", Service: service, Address: "192.0.2.1", Port: new(80)}
		if _, err := connect(t, s).Register(t.Context(), in); err != nil {
			t.Fatal(err)
		}
		o.DataDir = t.TempDir()
	}
	eventually(t, "the feed has an entry", func() bool { return len(feed.held()) > 0 })
	if held := feed.held(); len(held) != 1 || held[0].Entry.Service != "real" {
		t.Errorf("the feed has %+v", held)
	}
}
