package server_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// storeFiles stores a tree, an OCI image and the upload and mounted file of an app. It returns their files by path in a
// data directory.
func (c *several) storeFiles(rootFS []byte) map[string][]byte {
	t, ctx := c.t, c.t.Context()
	_, err := c.api.ImportImage(ctx, "tree", "here", bytes.NewReader(rootFS))
	check(t, err)
	layer := ocitest.Layer(t, ocitest.File("a", ocitest.Noise(1, 1000)))
	layout, _ := ocitest.Layout(t, ocitest.Image{Layers: [][]byte{layer}})
	var packed bytes.Buffer
	_, err = archive.Pack(ctx, &packed, layout)
	check(t, err)
	_, err = c.api.ImportImage(ctx, "layered", "here", &packed)
	check(t, err)
	upload, err := c.api.Upload(ctx, "run", strings.NewReader("#!/bin/sh\n"), -1)
	check(t, err)
	var in model.DeployAppInput
	check(t, json.Unmarshal([]byte(`{"name":"site","image":"tree","replicas":0,"deployUrl":"`+upload.URL+`"}`), &in))
	in.Runtime.MountFiles = uploadMountedFile(t, c.api, "a")
	_, err = c.api.DeployApp(ctx, in)
	check(t, err)
	files, dir := map[string][]byte{}, c.dir(c.settle())
	for _, folder := range []string{"images", "uploads"} {
		paths, _ := filepath.Glob(filepath.Join(dir, folder, "[^.]*"))
		for _, path := range paths {
			files[strings.TrimPrefix(path, dir)], err = os.ReadFile(path)
			check(t, err)
		}
	}
	if len(files) != 5 {
		t.Fatalf("there are %d files, want an archive, a manifest, a layer, an upload and a mounted file", len(files))
	}
	return files
}

func (c *several) awaitFiles(when string, files map[string][]byte) {
	c.t.Helper()
	for name := range c.all {
		for path, want := range files {
			eventually(c.t, when+", "+name+" has "+path, func() bool {
				got, _ := os.ReadFile(c.dir(name) + path)
				return bytes.Equal(got, want)
			})
		}
	}
}

// awaitWhy waits until the explanation of the cluster has all texts.
func (c *several) awaitWhy(texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		eventually(c.t, "why says "+text, func() bool {
			why, err := c.api.Why(c.t.Context(), "", 1)
			if model.CodeOf(err) != model.Unavailable {
				check(c.t, err)
			}
			all, _ := json.Marshal(why)
			return strings.Contains(string(all), text)
		})
	}
}

func flipBit(path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	content[len(content)/2] ^= 1
	return os.WriteFile(path, content, 0o600)
}

func TestSeveral_RepairEachOthersFiles(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, (*server.Options).CheckFilesOften, "s2", "s3")
	files := c.storeFiles(tree(t, "a", 1000))
	c.awaitFiles("at first", files)
	for how, damage := range map[string]func(string) error{
		"cut short": func(path string) error { return os.Truncate(path, 5) },
		"wrong bit": flipBit,
		"deleted":   os.Remove,
	} {
		for _, name := range []string{c.settle(), c.follower()} { // one intact copy is left
			for path := range files {
				check(t, damage(c.dir(name)+path))
			}
		}
		c.awaitFiles(how, files)
	}

	unused := c.dir(c.follower()) + "/uploads/unused"
	check(t, os.WriteFile(unused, nil, 0o600))
	eventually(t, "an unused file is deleted", func() bool { _, err := os.Stat(unused); return err != nil })

	away := c.follower()
	c.stop(away)
	other := c.follower()
	c.stop(other)
	for name := range c.all {
		for path := range files {
			if name != away {
				check(t, flipBit(c.dir(name)+path))
			}
		}
	}
	c.restart(other)
	c.awaitWhy("FILES_DAMAGED", "if a server is away")
	c.restart(away)
	c.awaitFiles("after the last copy has returned", files)
}

func TestFiles_ASingleServerNamesWhatIsLost(t *testing.T) {
	t.Parallel()
	c := newSeveral(t, (*server.Options).CheckFilesOften)
	rootFS := tree(t, "a", 1000)
	files := c.storeFiles(rootFS)
	for path := range files {
		if !strings.HasSuffix(path, ".json") {
			check(t, flipBit(c.dir("s1")+path))
		}
	}
	c.awaitWhy("the image layered", "the image tree", "the mounted file /run/secrets/f of release 1 of site",
		"the upload of release 1 of site", "import the image again")
	c.storeFiles(rootFS)
	c.awaitFiles("after the remedy", files)
	c.awaitWhy("nothing is wrong")
}

func TestSeveral_FindATargetThatTheyDoNotShare(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	volumes := t.TempDir()
	c := newSeveral(t, func(o *server.Options) {
		o.CheckFilesOften()
		o.VolumeBackupTo = volumes
		o.Backup.To = t.TempDir()
	}, "s2")
	c.awaitWhy("s2: it does not share the leader's --backup-to", "Share the backups")
	own := c.all["s2"].o.Backup.To
	check(t, os.Remove(own))
	check(t, os.Symlink(c.all["s1"].o.Backup.To, own))
	eventually(t, "s2 has no problem", func() bool { all := c.list(); return len(all) == 2 && len(all[1].Problems) == 0 })

	c.stop("s2")
	c.all["s2"].o.VolumeBackupTo = t.TempDir()
	c.restart("s2")
	c.risks("does not share the leader's --volume-backup-to")
	if markers, _ := os.ReadDir(volumes); len(markers) != 1 {
		t.Errorf("the tests have left %v", markers)
	}
}

func TestSeveral_ADamagedDatabaseIsNoReasonForASecondCluster(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, nil, "s2")
	c.stop("s2")
	db := filepath.Join(c.dir("s2"), "muster.db")
	for _, damage := range []func() error{
		func() error { return os.Truncate(db, 20_000) },
		func() error { return os.WriteFile(db, []byte("noise"), 0o600) },
		func() error { return os.Remove(db) },
		func() error { return os.WriteFile(db+"-wal", []byte("orphan"), 0o600) },
	} {
		check(t, damage())
		err := c.start(c.all["s2"].o)
		says(t, err, "muster server remove", "--join-server")
		if err != nil && strings.Contains(err.Error(), "empty cluster") {
			t.Errorf("it advises a new cluster: %v", err)
		}
	}
	_, err := restore.Into(t.Context(), strings.NewReader(""), c.dir("s2"), restore.Options{})
	says(t, err, "second cluster")

	c.write("web", 1)
	check(t, c.api.RemoveServer(t.Context(), "s2"))
	c.join("s2")
	c.settle()
	c.equalRows("s1", "s2")
}
