package server_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

func TestUploads_OnlyTheNodeOfAServiceGetsThem(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	w := newAccessCluster(t)
	w.must(node, strings.Replace(registration("a1", w.ids["own uid"]), "images:", `features: "uploads", images:`, 1))
	c, content := w.client(w.keys[scopedOperator]), tree(t, "a", 1000)
	u, err := c.Upload(t.Context(), "app", bytes.NewReader(content), -1)
	if err != nil {
		t.Fatal(err)
	}
	gets := func(caller string, want bool) {
		t.Helper()
		got := w.http(w.fresh(caller), "GET", "/uploads/"+u.SHA256, "")
		if want && got.body != string(content) || !want && got.status != http.StatusNotFound {
			t.Errorf("%s got %d with %d bytes", caller, got.status, len(got.body))
		}
	}
	gets(admin, true)
	gets(node, false)
	in := model.DeployServiceInput{Name: "app", Type: new(model.Nano)}
	in.DeployURL = model.UploadURL(strings.Repeat("0", 64), "app")
	if _, err := c.DeployService(t.Context(), in); model.CodeOf(err) != model.NotFound {
		t.Errorf("deploying an unknown upload: %v", err)
	}
	in.DeployURL = u.URL
	if _, err := c.DeployService(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	gets(node, true)
	gets("b1", false)
	audit := w.ask(admin, `{ auditLog(filter: {action: "upload"}) { edges { node { reason } } } }`)
	if !strings.Contains(audit.body, u.URL) {
		t.Errorf("the audit log has %s", audit.body)
	}
}

func TestUploads_TheLimitIsNamed(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	s := open(t, server.Options{MaxUpload: 1000})
	defer run(t, s)()
	c, content := connect(t, s), tree(t, "a", 1000)
	for _, size := range []int64{int64(len(content)), -1} {
		body := bytes.NewReader(content)
		_, err := c.Upload(t.Context(), "app", body, size)
		if model.CodeOf(err) != model.Limit || !strings.Contains(fmt.Sprint(err), "--max-upload") {
			t.Errorf("with size %d: %v", size, err)
		}
	}
}

func TestUploads_APausedOneIsOnTheDiskAndBlocksNoOther(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	dir := t.TempDir()
	s := open(t, server.Options{DataDir: dir})
	defer run(t, s)()
	c, content := connect(t, s), tree(t, "a", 2<<20)
	read, write := io.Pipe()
	defer write.Close()
	done := make(chan error, 1)
	go func() {
		_, err := c.Upload(t.Context(), "slow", read, -1)
		_ = read.Close()
		done <- err
	}()
	_, _ = write.Write(content[:1<<20])
	eventually(t, "the first part is on the disk", func() bool {
		files, _ := filepath.Glob(dir + "/uploads/*")
		info, err := os.Stat(strings.Join(files, ""))
		return err == nil && info.Size() > 1<<19
	})
	u, err := c.Upload(t.Context(), "quick", bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	_, _ = write.Write(content[1<<20:])
	_ = write.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(dir + "/uploads"); len(files) != 1 || files[0].Name() != u.SHA256 {
		t.Errorf("the server has %v", files)
	}
}

func TestUploads_ABackupNamesWhatItLacks(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	w := newAccessCluster(t)
	w.must(node, strings.Replace(registration("a1", w.ids["own uid"]), "images:", `features: "uploads", images:`, 1))
	c := w.client(w.keys[admin])
	lacks := func(want string) {
		t.Helper()
		from, err := c.OpenBackup(t.Context(), false)
		check(err)
		defer from.Close()
		content, err := restore.Verify(t.Context(), from)
		check(err)
		if got := fmt.Sprint(content.Manifest.UploadsLeftOut); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	u, err := c.Upload(t.Context(), "app", strings.NewReader("#!/bin/sh"), -1)
	check(err)
	in := model.DeployServiceInput{Name: "app", Type: new(model.Nano)}
	in.DeployURL = u.URL
	_, err = c.DeployService(t.Context(), in)
	check(err)
	files, _ := filepath.Glob(filepath.Dir(t.TempDir()) + "/*/uploads/" + u.SHA256)
	path := strings.Join(files, "")
	check(os.Remove(path))
	lacks("missing")
	check(os.WriteFile(path, []byte("#!/bin/xx"), 0o600))
	lacks("damaged")
	_, err = c.Upload(t.Context(), "app", strings.NewReader("#!/bin/sh"), -1)
	check(err)
	lacks("[]")
}
