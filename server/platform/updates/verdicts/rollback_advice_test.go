package verdicts_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/updates/verdicts"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestAdvice_NeverLeadsToTheReleaseOfABrokenVersion(t *testing.T) {
	for second, want := range map[string]string{"500": "!muster app rollback", "better": "muster app rollback"} {
		t.Run(second, func(t *testing.T) {
			behindProxy(t, func(_ *testing.T, f *frontPageShop) {
				f.Apply(fixture.ProxiedFile(second))
				f.Advance(2 * time.Minute)
				f.Apply(fixture.ProxiedFile("third"))
				f.Advance(time.Minute)

				f.Acts["third"] = "sick"
				f.Advance(time.Minute)

				f.Has(f.Explain("shop/web"), "muster app restart", want)
			})
		})
	}
}

func TestAdvice_NeverLeadsToAVersionThatWasUndone(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		f.repaired.Store(true)
		f.Up(fixture.ProxiedFile("500"))
		f.Up(fixture.ProxiedFile("unwanted"))
		f.repaired.Store(false) // as after a migration

		f.Must(f.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"}))
		f.Advance(2 * time.Minute)

		f.wantVerdicts("WORKED WORKED BROKEN", true)
		f.Has(fmt.Sprint(verdicts.Symptoms(f.View())[0].Remedies), "muster up", "!version 2")
		f.Acts["crashing"] = "fail"
		f.Apply(fixture.ProxiedFile("crashing"))
		f.Reach(model.ProjectFailed, "")
		f.Has(f.Explain("shop"), "muster up", "!return to version 2")
	})
}
