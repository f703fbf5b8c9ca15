package server_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestSeveral_FormerServersRefuseWhoKnowsOfTheRecovery(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, nil, "s2"), t.Context()
	c.stop("s1")
	c.stop("s2")
	_, err := server.Recover(ctx, c.dir("s2"), false)
	check(t, err)
	c.restart("s2")
	connect := func(name string, o client.Options) *client.Client {
		o.URL, o.Key, o.Timeout = "https://"+c.all[name].o.Listen, c.key, time.Minute
		o.Trust = func() auth.Trust { return c.trust }
		api, err := client.New(o)
		check(t, err)
		t.Cleanup(func() { _ = api.Close() })
		return api
	}
	var stored []string
	watching, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	watcher := connect("s2", client.Options{OnReplaced: func(groups []string) error {
		stored = groups
		stop()
		return nil
	}})
	_ = watcher.WatchNodes(watching, nil, client.WatchOptions{}, func(client.Event) error { return nil })
	c.api = c.client("s2", c.key)
	c.write("later", 1)

	c.restart("s1")
	_, err = c.client("s1", c.key).Servers(ctx) // it leads again, for those who know no better
	check(t, err)
	_, err = connect("s1", client.Options{Replaced: stored, Tries: 1}).Servers(ctx)
	says(t, err, "s1 was replaced by muster server recover")
	check(t, c.api.MoveTo("https://"+c.all["s1"].o.Listen))
	_, err = c.api.RemoveImage(ctx, "any")
	says(t, err, "s1 was replaced")
	c.api = connect("s1", client.Options{Replaced: stored, Servers: []string{c.all["s2"].o.Listen}, Tries: 20})
	c.has("later", 1)

	c.stop("s1") // recovering a former server is the way back
	c.stop("s2")
	_, err = server.Recover(ctx, c.dir("s1"), false)
	check(t, err)
	c.restart("s1")
	c.api = connect("s1", client.Options{Replaced: stored})
	c.has("later", 0)
}

// pause is an empty stream that ends when it is closed.
type pause chan struct{}

func (p pause) Read([]byte) (int, error) { <-p; return 0, io.EOF }

func TestSeveral_TransfersContinueOverATakeOver(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, nil, "s2", "s3"), t.Context()
	leader, archive, halfway := c.settle(), tree(t, "a", 200_000), make(pause)
	body := func() io.Reader {
		half := len(archive) / 2
		return io.MultiReader(bytes.NewReader(archive[:half]), halfway, bytes.NewReader(archive[half:]))
	}
	direct, forwarded := c.client(leader, c.key), c.client(c.follower(), c.key)
	var transfers sync.WaitGroup
	var errImport, errUpload error
	transfers.Go(func() { _, errImport = direct.ImportImage(ctx, "web", "here", body()) })
	transfers.Go(func() { _, errUpload = forwarded.Upload(ctx, "web", body(), -1) })
	eventually(t, "the leader receives both", func() bool {
		imports, _ := filepath.Glob(filepath.Join(c.dir(leader), "images", ".import-*"))
		uploads, _ := filepath.Glob(filepath.Join(c.dir(leader), "uploads", ".partial-*"))
		return len(imports) > 0 && len(uploads) > 0
	})
	c.stop(leader)
	close(halfway)
	transfers.Wait()
	check(t, errors.Join(errImport, errUpload))
	_, err := c.api.Image(ctx, "web")
	check(t, err)
}

// rereads counts how often a file is read from its beginning.
type rereads struct {
	*bytes.Reader
	count atomic.Int64
}

func (r *rereads) ReadAt(p []byte, offset int64) (int, error) {
	if offset == 0 {
		r.count.Add(1)
	}
	return r.Reader.ReadAt(p, offset)
}

func TestSeveral_AFullLeaderIsNoReasonToSendAgain(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(o *server.Options) { o.ImageReserve = 1 << 60 }, "s2")
	body := &rereads{Reader: bytes.NewReader(tree(t, "a", 1000))}
	_, err := c.api.Upload(t.Context(), "web", body, body.Size())
	if n := body.count.Load(); model.CodeOf(err) != model.Unavailable || n > 3 { // a busy leader may lose its lease
		t.Errorf("it was sent %d times of 20: %v", n, err)
	}
}

func TestAuthority_ItsEndIsAnnouncedAYearAhead(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for left, want := range map[time.Duration]bool{366 * day: false, 364 * day: true} {
		c := &several{t: t, all: map[string]*member{}}
		o := c.options("s1")
		end := time.Now().Add(left)
		o.Now = func() time.Time { return end.Add(-3650 * day) }
		check(t, c.start(o))
		c.stop("s1")
		o.Now = nil
		check(t, c.start(o))
		url, key := "http://"+o.Listen, adminKey(t, o.DataDir)
		metricsHave := func(text string) bool {
			request, _ := http.NewRequest(http.MethodGet, url+"/metrics", nil)
			request.Header.Set("Authorization", "Bearer "+key)
			response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
			check(t, err)
			defer response.Body.Close()
			all, _ := io.ReadAll(response.Body)
			return strings.Contains(string(all), text)
		}
		if !metricsHave(fmt.Sprintf("muster_server_ca_expiry_timestamp_seconds %g", float64(end.Unix()))) {
			t.Error("the metrics lack the end")
		}
		if got := metricsHave("AUTHORITY_EXPIRING"); got != want {
			t.Fatalf("%s before the end, the condition is %t", left, got)
		} else if !got {
			continue
		}
		var err error
		c.api, err = client.New(client.Options{URL: url, Key: key, Timeout: time.Minute})
		check(t, err)
		c.awaitWhy("Replace the authority")
		_, err = c.api.RotateCertificateAuthority(t.Context(), "")
		check(t, errors.Join(err, c.api.Close()))
		eventually(t, "the condition ends", func() bool { return !metricsHave("AUTHORITY_EXPIRING") })
	}
}
