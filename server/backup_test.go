package server_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// backedUp is a backup of a server, as muster backup create gets it.
func backedUp(t *testing.T, c *client.Client, images bool) []byte {
	t.Helper()
	from, err := c.OpenBackup(t.Context(), images)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	data, err := io.ReadAll(from)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A backup has one revision, also while others write, and a server restored from it is the same to its members.
func TestBackup_RestoresTheServer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := newSecured(t, server.Options{})
	c := s.client(s.trust(), s.admin)
	register(t, c, "127.0.0.1", 1)
	image, err := c.ImportImage(t.Context(), "web", "here", bytes.NewReader(tree(t, "a", 300_000)))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for n := range 4 {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if _, err := c.LabelNode(ctx, model.LabelInput{ID: "n1", Set: model.Map{fmt.Sprint("w", n): fmt.Sprint(i)}}); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			}
		})
	}
	data := backedUp(t, c, true)
	stop()
	writers.Wait()

	dir := filepath.Join(t.TempDir(), "restored")
	content, err := restore.Into(t.Context(), bytes.NewReader(data), dir, restore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if m := content.Manifest; m.Nodes != 1 || m.Revision == 0 || !cmp.Equal(m.Images, []string{"web"}) {
		t.Errorf("it says %+v", m)
	}
	restored, err := server.Open(t.Context(), server.Options{DataDir: dir, Listen: "127.0.0.1:0", TLS: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = restored.Close() }()
	defer run(t, restored)()
	trust := s.trust()
	again, err := client.New(client.Options{URL: restored.URL(), Key: s.admin, Trust: func() auth.Trust { return trust }})
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	nodes, err := again.Nodes(t.Context(), nil, model.PageInput{})
	if err != nil || nodes.TotalCount != 1 {
		t.Errorf("nodes: %+v, %v", nodes, err)
	}
	archive, size, err := again.OpenImage(t.Context(), image.Digest, 0)
	if err != nil || size != image.Size {
		t.Fatalf("the image has %d bytes, %v", size, err)
	}
	_ = archive.Close()
	before, err := c.ServerInfo(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	after, err := again.ServerInfo(t.Context())
	if err != nil || after.ClusterUID != before.ClusterUID || after.Epoch == before.Epoch {
		t.Errorf("before %+v, after %+v, %v", before, after, err)
	}
}

func TestRestore_Refuses(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := open(t, server.Options{})
	stop := run(t, s)
	good := backedUp(t, connect(t, s), false)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	changed := bytes.Clone(good)
	changed[len(changed)/2]++
	used := t.TempDir()
	write(t, filepath.Join(used, "notes"), "x", 0o600)
	interrupted := t.TempDir()
	if err := os.MkdirAll(filepath.Join(interrupted, "restoring", "images"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(interrupted, "admin.key"), "x", 0o600)
	crashed := t.TempDir()
	if err := os.Mkdir(filepath.Join(crashed, ".backup-123"), 0o700); err != nil {
		t.Fatal(err)
	}
	dev := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dev, "agent", "volumes"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, dir string
		data      []byte
		want      model.Code
		says      string
	}{
		{"truncated", t.TempDir(), good[:len(good)-1], model.Invalid, "copy it again"},
		{"changed", t.TempDir(), changed, model.Invalid, "copy it again"},
		{"something else", t.TempDir(), []byte("hello"), model.Invalid, "not a backup"},
		{"into a directory with something in it", used, good, model.Conflict, "not empty: it has notes"},
		{"into the directory of muster dev", dev, good, model.Conflict, "--data-dir " + dev + "/server"},
		{"into that of its agent", dev + "/agent", good, model.Conflict, "leave it as it is"},
		{"into that of its server", dev + "/server", good, "", ""},
		{"after an interrupted restore", interrupted, good, "", ""},
		{"after a crash during a backup", crashed, good, "", ""},
		{"twice", interrupted, good, model.Conflict, "not empty"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := restore.Into(t.Context(), bytes.NewReader(c.data), c.dir, restore.Options{})
			if model.CodeOf(err) != c.want || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("got %v", err)
			}
			if _, err := os.Stat(filepath.Join(c.dir, "muster.lock")); err == nil && c.want != "" && c.dir != interrupted {
				t.Error("it left a lock file")
			}
			if _, err := os.Stat(filepath.Join(c.dir, "restoring")); err == nil {
				t.Error("it left what it was restoring")
			}
		})
	}
}
