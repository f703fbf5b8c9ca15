package projects_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestLabelNode_OnlyTheWholeClusterTurnsAnIngressOn(t *testing.T) {
	t.Parallel()
	w := Open(t, Setup{})
	in := NodeInput("a", 4, 4096)
	in.Labels = model.Map{"ingress": "off"}
	joined, err := w.RegisterNode(Ctx, in)
	WantCode(t, err, "")
	_, _, err = w.LabelNode(Ctx, model.LabelInput{ID: "a", Set: in.Labels})
	WantCode(t, err, "")
	Same(t, "the label no longer depends on the agent", 1, len(w.View().NodeByUID(joined.Node.UID).LabelEdits))

	guest := model.WithPrincipal(Ctx, model.Principal{Role: model.Operator, Scope: model.KeyScope{Nodes: []string{"a"}}})
	remove := model.LabelInput{ID: "a", Remove: []string{"ingress"}}
	for _, edit := range []model.LabelInput{remove, {ID: "a", Set: model.Map{"ingress": "on"}}} {
		_, _, err = w.LabelNode(guest, edit)
		WantCode(t, err, model.Forbidden)
	}
	_, _, err = w.LabelNode(guest, model.LabelInput{ID: "a", Set: model.Map{"rack": "1"}})
	WantCode(t, err, "")
	_, _, err = w.LabelNode(Ctx, remove)
	WantCode(t, err, "")
}

func TestBackUpProject_HidesTheValuesOfAllApps(t *testing.T) {
	t.Parallel()
	WithShopData(t, nil, func(t *testing.T, f *Farm) {
		worker := DataApp("worker", "media", "queue")
		worker.App.Env = model.Map{"URL": "redis://:p%40ssword@cache", "STATE": "failed"}
		worker.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("hunter22")}}
		f.ApplyDataApps(t, DataApp("db", "rows"), DataApp("web", "media"), worker)
		f.Pass(time.Minute)
		f.Disks.Failure = "the app's beforeBackup has failed: hunter22, p@ssword, ftp://ann:other@files"
		f.BackUpShop(t)
		const want = "has failed: $pw, $URL, ftp://ann:***@files"
		if got := f.View().VolumeRecord("queue").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
		f.Disks.Failure, f.Disks.FailureOutput = NewFailure+": hunter22 is wrong", "hunter22 is wrong"
		f.BackUpShop(t)
		f.Has(*f.View().VolumeRecord("queue"), NewFailure+": $pw is wrong", "!hunter22")
	})
}

func TestApplyFile_EncryptsTheVariablesOfSecrets(t *testing.T) {
	t.Parallel()
	WithShopData(t, nil, func(t *testing.T, f *Farm) {
		for _, password := range []string{"hush-first", "hush-second"} {
			app := DataApp("web")
			app.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("password=" + password)}}
			in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{app}}
			file := &registry.ProjectFile{Variables: map[string]string{"PW": password, "TITLE": "a-plain-title"}}
			_, _, err := f.Versions().ApplyFile(Ctx, in, file, in)
			WantCode(t, err, "")
			f.Pass(time.Minute)
		}
		file, err := f.Versions().FileOf(Ctx, "pasted", 1)
		WantCode(t, err, "")
		Same(t, "the variables", map[string]string{"PW": "hush-first", "TITLE": "a-plain-title"}, file.Variables)
		var disk []byte
		names, _ := filepath.Glob(filepath.Join(f.Dir, "muster.db*"))
		for _, name := range names {
			content, _ := os.ReadFile(name)
			disk = append(disk, content...)
		}
		Same(t, "the title is readable", true, bytes.Contains(disk, []byte("a-plain-title")))
		Same(t, "a password is readable", false, bytes.Contains(disk, []byte("hush-")))
	})
}

func TestApplyFile_EarlierVersionsAreEncryptedAtTheStart(t *testing.T) {
	t.Parallel()
	InHastyFarm(t, time.Hour, func(t *testing.T, f *Farm, restart func()) {
		app := AppAt("pasted/web", 0, model.Runtime{Secrets: []model.SecretMount{{Path: "/run/pw", Value: []byte("hush")}}})
		in := model.ApplyProjectInput{Name: "pasted", Apps: []model.ProjectAppInput{{App: app}}}
		_, _, err := f.Versions().ApplyFile(Ctx, in, &registry.ProjectFile{Variables: map[string]string{"PW": "hush"}}, in)
		WantCode(t, err, "")
		want := SealedOf(f.Registry, "pasted", 1)
		hosts, _, _ := strings.Cut(want, "\n")
		SetSealed(t, f.Registry, "pasted", 1, hosts+"\n\n"+`{"text":"","variables":{"PW":"hush"}}`)
		restart()
		f.Pass(time.Second)
		Same(t, "the stored file", want, SealedOf(f.Registry, "pasted", 1))
	})
}

func TestBackup_HidesASecretThatContainsAVariable(t *testing.T) {
	t.Parallel()
	WithShopData(t, nil, func(t *testing.T, f *Farm) {
		db := DataApp("db", "rows")
		db.App.Env = model.Map{"DB": "shop"}
		db.App.Runtime.Secrets = []model.SecretMount{{Path: "/run/pw", Value: []byte("Xy7-shop-9Qz")}}
		f.ApplyDataApps(t, db, DataApp("web", "media"))
		f.Pass(time.Minute)
		f.Disks.Failure = "the app's beforeBackup has failed: Xy7-$DB-9Qz is wrong for $DB" // as the agent sends it
		f.BackUpShop(t)
		const want = "has failed: $pw is wrong for $DB"
		if got := f.View().VolumeRecord("rows").Failure; !strings.Contains(got, want) {
			t.Errorf("the failure is %q, want %q", got, want)
		}
	})
}
