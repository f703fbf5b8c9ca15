package versions_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/updates/versions"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestLabelNode_OnlyTheWholeClusterTurnsAnIngressOn(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	in := fixture.NodeInput("a", 4, 4096)
	in.Labels = model.Map{"ingress": "off"}
	joined, err := w.NodeSync.RegisterNode(fixture.Ctx, in)
	fixture.NoError(t, err)
	_, _, err = w.Fleet.LabelNode(fixture.Ctx, model.LabelInput{ID: "a", Set: in.Labels})
	fixture.NoError(t, err)
	fixture.Equal(t, "the label no longer depends on the agent", 1, len(w.View().NodeByUID(joined.Node.UID).LabelEdits))

	guest := model.WithPrincipal(fixture.Ctx, model.Principal{Role: model.Operator, Scope: model.KeyScope{Nodes: []string{"a"}}})
	remove := model.LabelInput{ID: "a", Remove: []string{"ingress"}}
	for _, edit := range []model.LabelInput{remove, {ID: "a", Set: model.Map{"ingress": "on"}}} {
		_, _, err = w.Fleet.LabelNode(guest, edit)
		fixture.WantCode(t, err, model.Forbidden)
	}
	_, _, err = w.Fleet.LabelNode(guest, model.LabelInput{ID: "a", Set: model.Map{"rack": "1"}})
	fixture.NoError(t, err)
	_, _, err = w.Fleet.LabelNode(fixture.Ctx, remove)
	fixture.NoError(t, err)
}

func TestBackUpProject_HidesTheValuesOfAllApps(t *testing.T) {
	t.Parallel()
	fixture.WithShopData(t, nil, func(t *testing.T, f *fixture.Cluster) {
		worker := fixture.DataApp("worker", "media", "queue")
		worker.App.Env = model.Map{"URL": "redis://:p%40ssword@cache", "STATE": "failed"}
		worker.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("hunter22")}}
		f.ApplyDataApps(t, fixture.DataApp("db", "rows"), fixture.DataApp("web", "media"), worker)
		f.Advance(time.Minute)
		f.Disks.Failure = "the app's beforeBackup has failed: hunter22, p@ssword, ftp://ann:other@files"
		f.BackUpShop(t)
		const want = "has failed: $pw, $URL, ftp://ann:***@files"
		if got := f.View().VolumeRecord("queue").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
		f.Disks.Failure, f.Disks.FailureOutput = fixture.NewFailure+": hunter22 is wrong", "hunter22 is wrong"
		f.BackUpShop(t)
		f.Has(*f.View().VolumeRecord("queue"), fixture.NewFailure+": $pw is wrong", "!hunter22")
	})
}

func TestApplyFile_EncryptsTheVariablesOfSecrets(t *testing.T) {
	t.Parallel()
	fixture.WithShopData(t, nil, func(t *testing.T, f *fixture.Cluster) {
		for _, password := range []string{"hush-first", "hush-second"} {
			app := fixture.DataApp("web")
			app.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("password=" + password)}}
			in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{app}}
			file := &versions.File{Variables: map[string]string{"PW": password, "TITLE": "a-plain-title"}}
			_, _, err := f.Versions.ApplyFile(fixture.Ctx, in, file, in)
			fixture.NoError(t, err)
			f.Advance(time.Minute)
		}
		file, err := f.Versions.FileOf(fixture.Ctx, "pasted", 1)
		fixture.NoError(t, err)
		fixture.Equal(t, "the variables", map[string]string{"PW": "hush-first", "TITLE": "a-plain-title"}, file.Variables)
		var disk []byte
		names, _ := filepath.Glob(filepath.Join(f.Dir, "muster.db*"))
		for _, name := range names {
			content, _ := os.ReadFile(name)
			disk = append(disk, content...)
		}
		fixture.Equal(t, "the title is readable", true, bytes.Contains(disk, []byte("a-plain-title")))
		fixture.Equal(t, "a password is readable", false, bytes.Contains(disk, []byte("hush-")))
	})
}

func TestApplyFile_EarlierVersionsAreEncryptedAtTheStart(t *testing.T) {
	t.Parallel()
	fixture.WithShortRetention(t, time.Hour, func(t *testing.T, f *fixture.Cluster, restart func()) {
		app := fixture.AppAt("pasted/web", 0, model.Runtime{Secrets: []model.SecretMount{{Path: "/run/pw", Value: []byte("hush")}}})
		in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{{App: app}}}
		_, _, err := f.Versions.ApplyFile(fixture.Ctx, in, &versions.File{Variables: map[string]string{"PW": "hush"}}, in)
		fixture.NoError(t, err)
		want := fixture.SealedOf(f.Registry, "pasted", 1)
		hosts, _, _ := strings.Cut(want, "\n")
		fixture.SetSealed(t, f.Registry, "pasted", 1, hosts+"\n\n"+`{"text":"","variables":{"PW":"hush"}}`)
		restart()
		f.Advance(time.Second)
		fixture.Equal(t, "the stored file", want, fixture.SealedOf(f.Registry, "pasted", 1))
	})
}

func TestBackup_HidesASecretThatContainsAVariable(t *testing.T) {
	t.Parallel()
	fixture.WithShopData(t, nil, func(t *testing.T, f *fixture.Cluster) {
		db := fixture.DataApp("db", "rows")
		db.App.Env = model.Map{"DB": "shop"}
		db.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("Xy7-shop-9Qz")}}
		f.ApplyDataApps(t, db, fixture.DataApp("web", "media"))
		f.Advance(time.Minute)
		f.Disks.Failure = "the app's beforeBackup has failed: Xy7-$DB-9Qz is wrong for $DB" // as the agent sends it
		f.BackUpShop(t)
		const want = "has failed: $pw is wrong for $DB"
		if got := f.View().VolumeRecord("rows").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
	})
}
