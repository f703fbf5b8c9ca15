package server_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// One server becomes three under a watch. All that was acknowledged is there after the loss of the leader.
func TestSeveral_AnotherTakesOver(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	// A busy machine must not cause an election.
	c, ctx := newSeveral(t, func(o *server.Options) { o.Several.ElectionTimeout = 3 * time.Second }), t.Context()
	var events, connections atomic.Int64
	watching, stop := context.WithCancel(ctx)
	watched := make(chan error, 1)
	go func() {
		o := client.WatchOptions{OnConnect: func() { connections.Add(1) }}
		watched <- c.client("s1", c.key).WatchRegistrations(watching, nil, o, func(e client.Event) error {
			if e.Registration != nil {
				events.Add(1)
			}
			return nil
		})
	}()
	c.write("before", 3)
	c.join("s2")
	c.risks("with two servers, the follower cannot take over")
	c.join("s3")
	c.risks("")
	if c.write("joined", 3); c.settle() != "s1" || connections.Load() != 1 {
		t.Errorf("the watch has connected %d times, or s1 no longer leads", connections.Load())
	}

	through := c.client("s2", c.key)
	viewer, err := through.CreateAccessKey(ctx, model.CreateAccessKeyInput{Name: "v", Role: model.Viewer})
	check(t, err)
	rotated, err := through.RotateCertificateAuthority(ctx, "")
	check(t, err)
	image, err := through.ImportImage(ctx, "web", "here", bytes.NewReader(tree(t, "a", 300_000)))
	check(t, err)
	script := "#!/bin/sh\n"
	upload, err := through.Upload(ctx, "run", strings.NewReader(script), int64(len(script)))
	check(t, err)
	if !slices.ContainsFunc([]string{"s2", "s3"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(c.dir(name), "uploads", upload.SHA256))
		return err == nil
	}) {
		t.Error("the upload was acknowledged, and is on one disk")
	}

	c.stop("s1")
	c.write("after", 3)
	c.has("before", 3)
	c.risks("the server s1 does not answer")
	_, err = c.client("s3", *viewer.Text).Servers(ctx)
	check(t, err)
	if now, err := c.api.CertificateAuthorities(ctx); err != nil || now[0].Pin != rotated[0].Pin {
		t.Errorf("the authority is %v: %v", now, err)
	}
	archive, _, err := c.api.OpenImage(ctx, image.Digest, 0)
	check(t, err)
	if n, _ := io.Copy(io.Discard, archive); n != image.Size || archive.Close() != nil {
		t.Errorf("the image has %d of %d bytes", n, image.Size)
	}
	file, err := c.api.OpenUpload(ctx, upload.SHA256)
	check(t, err)
	check(t, file.Close())
	eventually(t, "the watch has resumed at another server", func() bool { return events.Load() >= 9 })
	if stop(); <-watched == nil && events.Load() != 9 {
		t.Errorf("the watch has %d events, want 9", events.Load())
	}
	c.restart("s1") // with --join-server, in the case of the others
	c.stop("s3")
	c.restart("s3")
	c.settle()
	c.equalRows("s1", "s2", "s3")
}

func TestSeveral_TwoAndAVote(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "v3")
	for round := range 2 {
		// Only the voter has the last entries besides the leader, so it is elected and has to hand over.
		leader, follower := c.settle(), c.follower()
		c.stop(follower)
		c.write("web", 5*(round+1))
		c.stop(leader)
		c.restart(follower)
		c.has("web", 5*(round+1))
		c.restart(leader)
	}
	c.settle()
	c.equalRows("s1", "s2")
	if entries, _ := filepath.Glob(filepath.Join(c.dir("v3"), "*")); len(entries) != 2 {
		t.Errorf("the voter has %v, want its lock and its log", entries)
	}
	c.stop("v3")
	duplicate := c.all["v3"].o
	duplicate.DataDir = t.TempDir()
	check(t, os.CopyFS(duplicate.DataDir, os.DirFS(c.dir("v3"))))
	says(t, c.start(duplicate), "is a copy", "join again")
}

func TestSeveral_AServerThatMissedTheLogCopiesTheDatabase(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(o *server.Options) { o.KeepEntries(10) }, "s2", "s3")
	image, err := c.api.ImportImage(t.Context(), "old", "here", bytes.NewReader(tree(t, "a", 1000)))
	check(t, err)
	c.stop("s3")
	c.write("web", 100)
	_, err = c.api.ImportImage(t.Context(), "new", "here", bytes.NewReader(tree(t, "b", 1000)))
	check(t, err)
	eventually(t, "the leader has shortened its log", func() bool {
		c.write("more", 1)
		snapshots, _ := filepath.Glob(filepath.Join(c.dir("s1"), quorum.Dir, "snapshots", "*-???-*"))
		return len(snapshots) > 0
	})
	c.restart("s3")
	c.settle()
	c.stop("s3")
	c.restart("s3")
	c.write("later", 3)
	c.equalRows("s1", "s2", "s3")
	if files, _ := filepath.Glob(filepath.Join(c.dir("s3"), "images", "*")); len(files) != 2 {
		t.Errorf("s3 has %v, want %s and another", files, image.Digest)
	}
}

func TestSeveral_ANewAdminKeyAtAFollower(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2")
	c.stop("s2")
	c.all["s2"].o.NewAdminKey = true
	c.restart("s2")
	eventually(t, "there is another key", func() bool { return adminKey(t, c.dir("s2")) != c.key })
	_, err := c.client("s2", adminKey(t, c.dir("s2"))).JoinTokens(t.Context())
	check(t, err)
}

func TestSeveral_SayThatTheLeadershipWanders(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	for range 4 {
		c.risks("")
		leader := c.settle()
		c.stop(leader)
		c.restart(leader)
	}
	c.risks("the leader has changed at least 4 times")
}

func TestSeveral_ClientsLearnThatTheMajorityIsLost(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	api, err := client.New(client.Options{
		URL: "https://" + c.all["s1"].o.Listen, Key: c.key, Trust: func() auth.Trust { return c.trust }, Tries: 1,
	})
	check(t, err)
	defer api.Close()
	eventually(t, "the client knows the servers", func() bool { _, err := api.Servers(t.Context()); return err == nil })
	c.stop("s2")
	c.stop("s1")
	c.isNotReady("s3", "no majority")
	eventually(t, "the error has the advice of s3", func() bool {
		_, err := api.Servers(t.Context())
		return err != nil && strings.Contains(err.Error(), "answers: the servers have no majority: s3 does not reach")
	})
}
