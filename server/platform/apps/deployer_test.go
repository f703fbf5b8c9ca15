package apps_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The commit itself refuses a DEPLOYER key that would open its project to another, remove an image, or use an image
// name or a secret of another project. The schema refuses most of these first, but operations that are added later need
// this check.
func TestDeployer_IsConfinedByTheCommit(t *testing.T) {
	const nodeMemoryMB = 8192
	fixture.WithShop(t, []int{nodeMemoryMB}, func(t *testing.T, s *fixture.Shop) {
		s.CloseProject(t, "shop")
		s.PutOCI(t, "shop.web", "1", "amd64", "arm64")
		fixture.SetSecret(t, s.Registry, "blog/token", "private")
		key := s.SystemKeyOf("shop")

		_, _, err := s.Projects.Allow(key, model.AllowProjectInput{Name: "shop", Add: []string{"blog"}})
		fixture.WantText(t, err, "change who connects to it")
		_, _, _, err = s.Catalog.RemoveImage(key, "shop.web")
		fixture.WantCode(t, err, model.Forbidden)
		_, _, err = s.Catalog.PutImage(key, model.Image{Name: "blog.web", Digest: fixture.Digest("2")})
		fixture.WantText(t, err, "write the image blog.web")

		job := model.JobSettings{Project: "shop", Name: "tidy", Image: "shop.web"}
		job.Command, job.SecretEnv = []string{"tidy"}, model.Map{"TOKEN": "blog/token"}
		_, _, err = s.Jobs.Create(key, model.CreateJobInput{Job: model.JobInput{JobSettings: job}})
		fixture.WantText(t, err, "use the secret blog/token")
	})
}

// Whoever controls the secret or the backup command of a privileged workload has its privileges.
func TestDeployer_ControlsNoPrivilegedWorkload(t *testing.T) {
	const nodeMemoryMB = 8192
	fixture.WithShop(t, []int{nodeMemoryMB}, func(t *testing.T, s *fixture.Shop) {
		s.Put(t, "system", fixture.Digest("1"))
		s.PutOCI(t, "shop.db", "2", "amd64", "arm64")
		fixture.SetSecret(t, s.Registry, "shop/script", "harmless")
		job := model.JobSettings{Project: "shop", Name: "tidy", Image: "system"}
		job.Command, job.Secrets = []string{"tidy"}, []string{"script"}
		job.Volumes = []model.VolumeMount{{HostPath: "/srv", Path: "/srv"}}
		s.SetJob(model.JobInput{JobSettings: job})
		update := fixture.AppFrom("shop/db system")
		update.Command, update.Runtime.UserNamespace = []string{"db"}, new(false)
		fixture.NoError(t, fixture.ErrOf(s.Apps.DeployApp(fixture.Ctx, update)))
		s.Advance(15 * time.Second)
		_, text := s.MustCreateKey(t,
			model.CreateAccessKeyInput{Name: "ci", Role: model.Deployer, Scope: &model.KeyScope{Project: "shop"}})
		key := s.Holder(t, text)

		_, err := s.Apps.SetSecret(key, model.SetSecretInput{Name: "shop/script", Value: []byte("changed")})
		fixture.WantText(t, err, "the job shop/tidy, which uses shop/script")
		update.Image = new("shop.db")
		update.Volumes = []model.VolumeMount{{Name: "shop.data", Path: "/data"}}
		update.BeforeBackup = []string{"dump"}
		fixture.WantText(t, fixture.ErrOf(s.Apps.DeployApp(key, update)), "system-images")
		update.BeforeBackup = nil
		fixture.NoError(t, fixture.ErrOf(s.Apps.DeployApp(key, update)))
	})
}

// The server refuses to remove a grant that a key lacks, to add one that is only for nodes or exceeds MaxGrants, and to
// grant anything to a revoked key.
func TestGrantAccessKey_RefusesWhatWouldHaveNoEffect(t *testing.T) {
	w := fixture.Open(t, fixture.Setup{})
	scope := &model.KeyScope{Project: "shop", Grants: []string{"path=/srv"}}
	k, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Deployer, Scope: scope})
	refuses := func(text string, in model.GrantAccessKeyInput) {
		t.Helper()
		in.ID = string(k.ID)
		fixture.WantText(t, fixture.ErrOf3(w.Access.GrantAccessKey(fixture.Ctx, in)), text)
	}
	refuses("has no grant", model.GrantAccessKeyInput{Remove: []string{"path=/srv/data"}})
	refuses("only for the key of a node", model.GrantAccessKeyInput{Add: []string{"address=127.0.0.2"}})
	var many []string
	for n := range model.MaxGrants {
		many = append(many, fmt.Sprint("path=/", n))
	}
	refuses("a key has at most", model.GrantAccessKeyInput{Add: many})
	fixture.NoError(t, fixture.ErrOf3(w.Access.RevokeAccessKey(fixture.Ctx, k.ID)))
	refuses("not an active key", model.GrantAccessKeyInput{Add: many[:1]})
}
