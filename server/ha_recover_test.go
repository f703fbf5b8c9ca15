package server_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/store/restore"
)

func TestSeveral_RecoverFromALostMajority(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, nil, "s2", "s3"), t.Context()
	c.write("web", 5)
	before, err := c.api.ServerInfo(ctx)
	check(t, err)
	c.equalRows("s1", "s2", "s3")
	c.stop("s2")
	_, err = server.Recover(ctx, c.dir("s2"), false)
	says(t, err, "other servers still run: s1, s3", "two clusters")
	c.stop("s1")
	once, err := client.New(client.Options{URL: "https://" + c.all["s3"].o.Listen, Key: c.key, Trust: func() auth.Trust { return c.trust }, Tries: 1})
	check(t, err)
	defer once.Close()
	eventually(t, "s3 says what is safe", func() bool {
		_, err = once.Servers(ctx)
		return err != nil && strings.Contains(err.Error(), "no majority")
	})
	says(t, err, "s3 does not reach s1", "Instances keep running", "muster server recover")
	_, err = server.Recover(ctx, c.dir("s3"), false)
	says(t, err, "is in use")
	c.stop("s3")

	planned, err := server.Recover(ctx, c.dir("s3"), true)
	check(t, err)
	if done, err := server.Recover(ctx, c.dir("s3"), false); err != nil || done != planned || done.Entry < 5 {
		t.Fatalf("%+v after the plan %+v: %v", done, planned, err)
	}
	c.restart("s3")
	var stored []string
	{ // a program that is configured for s1 must find s3 at its next start too
		api, err := client.New(client.Options{
			URL: "https://" + c.all["s1"].o.Listen, Key: c.key, Trust: func() auth.Trust { return c.trust }, Tries: 20,
			Servers: []string{c.all["s2"].o.Listen, c.all["s3"].o.Listen}, OnServers: func(all []string) { stored = all },
		})
		check(t, err)
		_, err = api.Servers(ctx)
		if check(t, errors.Join(err, api.Close())); !slices.Equal(stored, []string{c.all["s3"].o.Listen}) {
			t.Errorf("it stores the servers %v", stored)
		}
	}
	c.has("web", 5)
	if now, err := c.api.ServerInfo(ctx); err != nil || now.Epoch == before.Epoch || now.ClusterUID != before.ClusterUID {
		t.Errorf("%+v after %+v: %v", now, before, err)
	}
	c.join("s1")
	c.join("s2")
	c.settle()
	c.equalRows("s3", "s1", "s2")
}

func TestSeveral_BackUpAndRestore(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2", "s3")
	c.write("web", 5)
	_, err := c.api.ImportImage(t.Context(), "web", "here", bytes.NewReader(tree(t, "a", 1000)))
	check(t, err)
	backup := backedUp(t, c.client(c.follower(), c.key), true)
	c.write("lost", 1)
	for name := range c.all {
		c.stop(name)
	}
	o := c.options("s1")
	_, err = restore.Into(t.Context(), bytes.NewReader(backup), o.DataDir, restore.Options{})
	check(t, err)
	check(t, c.start(o))
	c.api = c.client("s1", c.key)
	c.join("s2")
	c.join("s3")
	c.settle()
	c.equalRows("s1", "s2", "s3")
	c.stop("s1")
	c.has("web", 5)
	c.has("lost", 0)
	if files, _ := filepath.Glob(filepath.Join(c.dir(c.settle()), "images", "*")); len(files) != 1 {
		t.Errorf("the new leader has the images %v", files)
	}
}

// A server that has the end of the log but not the database must not look like the best one to recover.
func TestSeveral_RecoveryCountsOnlyWhatCanBeApplied(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(o *server.Options) { o.KeepEntries(10) }, "s2", "v3")
	c.stop("s2")
	c.write("web", 100)
	eventually(t, "the voter has shortened its log", func() bool {
		c.write("more", 1)
		snapshots, _ := filepath.Glob(filepath.Join(c.dir("v3"), quorum.Dir, "snapshots", "*-???-*[0-9]"))
		return len(snapshots) > 0
	})
	c.stop("s1")
	c.restart("s2")
	eventually(t, "s2 has the snapshot of the voter", func() bool {
		snapshots, _ := filepath.Glob(filepath.Join(c.dir("s2"), quorum.Dir, "snapshots", "*-???-*[0-9]"))
		time.Sleep(500 * time.Millisecond) // for the entries after it
		return len(snapshots) > 0
	})
	c.stop("s2")
	full, errFull := server.Recover(t.Context(), c.dir("s1"), true)
	behind, errBehind := server.Recover(t.Context(), c.dir("s2"), true)
	if check(t, errors.Join(errFull, errBehind)); behind.Entry+90 > full.Entry || full.Missing != 0 {
		t.Errorf("the plans are %+v and %+v", full, behind)
	}
	c.restart("s1")
	c.restart("s2")
	c.has("web", 100)
	c.equalRows("s1", "s2")
}
