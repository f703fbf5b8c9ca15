package registry_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

func TestLabelNode_OnlyTheWholeClusterTurnsAnIngressOn(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	in := nodeInput("a", 4, 4096)
	in.Labels = model.Map{"ingress": "off"}
	joined, err := w.RegisterNode(ctx, in)
	wantCode(t, err, "")
	_, _, err = w.LabelNode(ctx, model.LabelInput{ID: "a", Set: in.Labels})
	wantCode(t, err, "")
	same(t, "the label no longer depends on the agent", 1, len(w.View().NodeByUID(joined.Node.UID).LabelEdits))

	guest := model.WithPrincipal(ctx, model.Principal{Role: model.Operator, Scope: model.KeyScope{Nodes: []string{"a"}}})
	remove := model.LabelInput{ID: "a", Remove: []string{"ingress"}}
	for _, edit := range []model.LabelInput{remove, {ID: "a", Set: model.Map{"ingress": "on"}}} {
		_, _, err = w.LabelNode(guest, edit)
		wantCode(t, err, model.Forbidden)
	}
	_, _, err = w.LabelNode(guest, model.LabelInput{ID: "a", Set: model.Map{"rack": "1"}})
	wantCode(t, err, "")
	_, _, err = w.LabelNode(ctx, remove)
	wantCode(t, err, "")
}

func TestBackUpProject_HidesTheValuesOfAllApps(t *testing.T) {
	t.Parallel()
	withShopData(t, nil, func(t *testing.T, f *farm) {
		worker := dataApp("worker", "media", "queue")
		worker.App.Env = model.Map{"URL": "redis://:p%40ssword@cache", "STATE": "failed"}
		worker.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("hunter22")}}
		f.applyDataApps(t, dataApp("db", "rows"), dataApp("web", "media"), worker)
		f.pass(time.Minute)
		f.disks.failure = "the app's beforeBackup has failed: hunter22, p@ssword, ftp://ann:other@files"
		f.backUpShop(t)
		const want = "has failed: $pw, $URL, ftp://ann:***@files"
		if got := f.View().VolumeRecord("queue").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
	})
}

func TestApplyFile_EncryptsTheVariablesOfSecrets(t *testing.T) {
	t.Parallel()
	withShopData(t, nil, func(t *testing.T, f *farm) {
		for _, password := range []string{"hush-first", "hush-second"} {
			app := dataApp("web")
			app.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("password=" + password)}}
			in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{app}}
			file := &registry.ProjectFile{Variables: map[string]string{"PW": password, "TITLE": "a-plain-title"}}
			_, _, err := f.Versions().ApplyFile(ctx, in, file, in)
			wantCode(t, err, "")
			f.pass(time.Minute)
		}
		file, err := f.Versions().FileOf(ctx, "pasted", 1)
		wantCode(t, err, "")
		same(t, "the variables", map[string]string{"PW": "hush-first", "TITLE": "a-plain-title"}, file.Variables)
		var disk []byte
		names, _ := filepath.Glob(filepath.Join(f.dir, "muster.db*"))
		for _, name := range names {
			content, _ := os.ReadFile(name)
			disk = append(disk, content...)
		}
		same(t, "the title is readable", true, bytes.Contains(disk, []byte("a-plain-title")))
		same(t, "a password is readable", false, bytes.Contains(disk, []byte("hush-")))
	})
}

func TestApplyFile_EarlierVersionsAreEncryptedAtTheStart(t *testing.T) {
	t.Parallel()
	inHastyFarm(t, time.Hour, func(t *testing.T, f *farm, restart func()) {
		app := appAt("pasted/web", 0, model.Runtime{Secrets: []model.SecretMount{{Path: "/run/pw", Value: []byte("hush")}}})
		in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{{App: app}}}
		_, _, err := f.Versions().ApplyFile(ctx, in, &registry.ProjectFile{Variables: map[string]string{"PW": "hush"}}, in)
		wantCode(t, err, "")
		want := registry.SealedOf(f.Registry, "pasted", 1)
		hosts, _, _ := strings.Cut(want, "\n")
		registry.SetSealed(t, f.Registry, "pasted", 1, hosts+"\n\n"+`{"text":"","variables":{"PW":"hush"}}`)
		restart()
		f.pass(time.Second)
		same(t, "the stored file", want, registry.SealedOf(f.Registry, "pasted", 1))
	})
}

func TestBackup_HidesASecretThatContainsAVariable(t *testing.T) {
	t.Parallel()
	withShopData(t, nil, func(t *testing.T, f *farm) {
		db := dataApp("db", "rows")
		db.App.Env = model.Map{"DB": "shop"}
		db.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("Xy7-shop-9Qz")}}
		f.applyDataApps(t, db, dataApp("web", "media"))
		f.pass(time.Minute)
		f.disks.failure = "the app's beforeBackup has failed: Xy7-$DB-9Qz is wrong for $DB" // as the agent sends it
		f.backUpShop(t)
		const want = "has failed: $pw is wrong for $DB"
		if got := f.View().VolumeRecord("rows").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
	})
}
