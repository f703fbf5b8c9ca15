package apps_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func appWithSecret(n int) model.DeployAppInput {
	in := fixture.AppFrom("web plain")
	in.Runtime.Secrets = []model.SecretMount{{Path: "/run/secrets/f", Value: fmt.Append(nil, "swordfish", n)}}
	return in
}

func TestSecrets_AreStoredAsLongAsTheirRelease(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		for n := range model.KeptReleases + 1 {
			f.MustDeploy(appWithSecret(n))
			fixture.Equal(t, "the release after the same value", n+1, f.MustDeploy(appWithSecret(n)).Release.Number)
			f.Advance(30 * time.Second)
		}
		plan, err := f.PlanApp(fixture.Ctx, appWithSecret(-1))
		fixture.NoError(t, err)
		want := model.FieldChange{Field: "secrets", From: "/run/secrets/f", To: "/run/secrets/f (another value)"}
		fixture.Equal(t, "the plan", []model.FieldChange{want}, plan.Changes)

		stored, err := f.Store.Load(fixture.Ctx)
		fixture.NoError(t, err)
		values := map[string]bool{}
		for _, o := range stored.Objects {
			if o.Kind == model.KindSecretValue {
				values[string(o.Sealed)] = true
				o.Sealed = nil
			}
		}
		if len(values) != model.KeptReleases || values["swordfish0"] || !values["swordfish1"] {
			t.Errorf("the stored values are %v", values)
		}
		changes, err := f.History.ChangesAfter(fixture.Ctx, 0, 10_000)
		fixture.NoError(t, err)
		text, err := json.Marshal([]any{stored, changes})
		fixture.NoError(t, err)
		fixture.Equal(t, "a value elsewhere", "", string(regexp.MustCompile(`swordfish|c3dvcmRmaXNo`).Find(text)))
	})
}

func TestSecrets_RefuseBadInput(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	for field, m := range map[string]model.SecretMount{
		"path":  {Path: "/a"},
		"mode":  {Path: "/b", Mode: "rw"},
		"value": {Path: "/b", Value: make([]byte, model.MaxSecretBytes+1)},
		"id":    {Path: "/b", ID: "unknown"},
	} {
		in := fixture.WebApp(0)
		in.Runtime.Secrets = []model.SecretMount{{Path: "/a"}, m}
		_, err := f.Apps.DeployApp(fixture.Ctx, in)
		if e, ok := errors.AsType[*model.Error](err); !ok || e.Field != "runtime.secrets[1]."+field {
			t.Errorf("%s: %v", field, err)
		}
	}
}
