package server_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// uploadMountedFile returns the mount of a file with this content.
func uploadMountedFile(t *testing.T, c *client.Client, content string) []model.FileMount {
	t.Helper()
	checksum, err := c.UploadMountedFile(t.Context(), bytes.NewReader(ocitest.Layer(t, ocitest.File("f", content))), -1)
	check(t, err)
	return []model.FileMount{{Path: "/run/secrets/f", SHA256: checksum}}
}

func appMounting(name string, mounts ...model.FileMount) model.DeployAppInput {
	in := model.DeployAppInput{Name: name, Replicas: new(0)}
	in.Image, in.Command = new("tree"), []string{"x"}
	in.Runtime.MountFiles = mounts
	return in
}

func TestMountedFiles_TheIDGivesNoAccess(t *testing.T) {
	t.Parallel()
	w, ctx := newAccessCluster(t), t.Context()
	w.must(node, strings.Replace(registration("a1", w.ids["own uid"]), "images:", `features: ["uploads", "mounted-files"], images:`, 1))
	c := w.client(w.keys[scopedOperator])
	in := model.DeployServiceInput{Name: "app", Type: new(model.Nano), Command: []string{"x"}}
	in.Runtime.MountFiles = uploadMountedFile(t, c, "swordfish")
	s, err := c.DeployService(ctx, in)
	check(t, err)
	id, checksum := s.Runtime.MountFiles[0].ID, in.Runtime.MountFiles[0].SHA256
	for caller, want := range map[string]int{node: http.StatusOK, "b1": http.StatusNotFound, operator: http.StatusForbidden} {
		got := w.http(w.fresh(caller), "GET", "/uploads/"+id, "")
		if got.status != want || strings.Contains(got.body, "swordfish") != (want == http.StatusOK) {
			t.Errorf("%s got %d", caller, got.status)
		}
	}
	if audit := w.ask(admin, `{ auditLog(filter: {action: "upload"}) { edges { node { reason } } } }`).body; !strings.Contains(audit, id) || strings.Contains(audit, checksum) {
		t.Errorf("the audit log has %s", audit)
	}
	for name, use := range map[string]struct {
		mounts []model.FileMount
		url    string
		want   model.Code
	}{
		"as an id":      {s.Runtime.MountFiles, "", model.Invalid},
		"as a checksum": {[]model.FileMount{{Path: "/f", SHA256: id}}, "", model.NotFound},
		"as an upload":  {nil, model.UploadURL(id, "f"), model.NotFound},
	} {
		in.Runtime.MountFiles, in.DeployURL = use.mounts, use.url
		if _, err := c.DeployService(ctx, in); model.CodeOf(err) != use.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestMountedFiles_BelongToReleases(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	s := open(t, server.Options{DataDir: dir})
	defer run(t, s)()
	c := connect(t, s)
	_, err := c.ImportImage(ctx, "tree", "here", bytes.NewReader(tree(t, "a", 10)))
	check(t, err)
	deploy := func(release int, mounts []model.FileMount) []model.FileMount {
		t.Helper()
		d, err := c.DeployApp(ctx, appMounting("web", mounts...))
		check(t, err)
		if d.Release.Number != release {
			t.Fatalf("the release is %d, want %d", d.Release.Number, release)
		}
		return d.Release.Spec.Runtime.MountFiles
	}
	absent := appMounting("web", model.FileMount{Path: "/f", SHA256: fmt.Sprintf("%x", sha256.Sum256(nil))})
	_, err = c.PlanApp(ctx, absent)
	check(t, err)
	if _, err := c.DeployApp(ctx, absent); model.CodeOf(err) != model.NotFound {
		t.Errorf("without an upload: %v", err)
	}
	first := deploy(1, uploadMountedFile(t, c, "1"))
	deploy(1, uploadMountedFile(t, c, "1"))
	deploy(1, first)
	_, err = c.DeployApp(ctx, appMounting("other"))
	check(t, err)
	if _, err := c.DeployApp(ctx, appMounting("other", first...)); model.CodeOf(err) != model.Invalid {
		t.Errorf("the id in another app: %v", err)
	}
	for release := 2; release <= 5; release++ {
		deploy(release, uploadMountedFile(t, c, fmt.Sprint(release)))
	}
	backup, err := c.OpenBackup(ctx, true)
	check(t, err)
	defer backup.Close()
	dir = t.TempDir()
	_, err = restore.Into(ctx, backup, dir, restore.Options{})
	check(t, err)
	restored := open(t, server.Options{DataDir: dir})
	defer run(t, restored)()
	c = connect(t, restored)
	deploy(5, uploadMountedFile(t, c, "5"))

	check(t, os.Remove(dir+"/uploads/"+first[0].ID))
	back := model.RollbackAppInput{ID: "web", Release: 1}
	if _, err := c.RollbackApp(ctx, back); model.CodeOf(err) != model.Conflict {
		t.Errorf("a rollback without the file: %v", err)
	}
	uploadMountedFile(t, c, "1")
	_, err = c.RollbackApp(ctx, back)
	check(t, err)
}

func TestMountedFiles_HaveTheSameIDOnEveryServer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(*server.Options) {}, "s2", "s3")
	_, err := c.api.ImportImage(t.Context(), "tree", "here", bytes.NewReader(tree(t, "a", 10)))
	check(t, err)
	in := appMounting("web", uploadMountedFile(t, c.api, "1")...)
	_, err = c.api.DeployApp(t.Context(), in)
	check(t, err)
	c.stop(c.settle())
	eventually(t, "the next leader keeps the release", func() bool {
		d, err := c.api.DeployApp(t.Context(), in)
		return err == nil && d.Release.Number == 1
	})
}
