package registry_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func appWithSecret(n int) model.DeployAppInput {
	in := appFrom("web plain")
	in.Runtime.Secrets = []model.SecretMount{{Path: "/run/secrets/f", Value: fmt.Append(nil, "swordfish", n)}}
	return in
}

func TestSecrets_AreStoredAsLongAsTheirRelease(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		for n := range model.KeptReleases + 1 {
			f.deployApp(appWithSecret(n))
			same(t, "the release after the same value", n+1, f.deployApp(appWithSecret(n)).Release.Number)
			f.pass(30 * time.Second)
		}
		plan, err := f.PlanApp(ctx, appWithSecret(-1))
		wantCode(t, err, "")
		want := model.FieldChange{Field: "secrets", From: "/run/secrets/f", To: "/run/secrets/f (another value)"}
		same(t, "the plan", []model.FieldChange{want}, plan.Changes)

		stored, err := f.Store.Load(ctx)
		wantCode(t, err, "")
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
		changes, err := f.History.ChangesAfter(ctx, 0, 10_000)
		wantCode(t, err, "")
		text, err := json.Marshal([]any{stored, changes})
		wantCode(t, err, "")
		same(t, "a value elsewhere", "", string(regexp.MustCompile(`swordfish|c3dvcmRmaXNo`).Find(text)))
	})
}

func TestSecrets_RefuseBadInput(t *testing.T) {
	t.Parallel()
	f := newFarm(t, 4096)
	for field, m := range map[string]model.SecretMount{
		"path":  {Path: "/a"},
		"mode":  {Path: "/b", Mode: "rw"},
		"value": {Path: "/b", Value: make([]byte, model.MaxSecretBytes+1)},
		"id":    {Path: "/b", ID: "unknown"},
	} {
		in := webApp(0)
		in.Runtime.Secrets = []model.SecretMount{{Path: "/a"}, m}
		_, err := f.DeployApp(ctx, in)
		if e, ok := errors.AsType[*model.Error](err); !ok || e.Field != "runtime.secrets[1]."+field {
			t.Errorf("%s: %v", field, err)
		}
	}
}
