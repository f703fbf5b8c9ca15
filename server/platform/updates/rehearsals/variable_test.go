package rehearsals_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/updates/versions"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// The project gets the new password of a pasted file only together with the update.
func TestRehearsal_StoresVariablesOnlyWithItsUpdate(t *testing.T) {
	t.Parallel()
	onRehearsalShop(t, func(t *testing.T, s *rehearsalShop) {
		passwordOf := func(project string) string {
			value, _ := base.LoadSecret(s.View(), catalog.VariablesOf(s.View(), project)["PW"].ValueID)
			return string(value)
		}
		rehearseWithPassword := func(update model.ApplyProjectInput, password string) {
			set := model.SetProjectVariablesInput{Project: "shop", Variables: model.Map{"PW": password}}
			change, err := s.Catalog.StageVariables(fixture.Ctx, s.View(), set)
			fixture.NoError(t, err)
			update.Apps[0].App.Env = model.Map{"PASSWORD": "{{muster.env:PW}}"}
			in := model.RehearseProjectInput{Update: update}
			_, _, err = s.Rehearsals.Rehearse(fixture.Ctx, in, &versions.File{Encrypted: change}, nil)
			fixture.NoError(t, err)
		}
		fixture.NoError(t, s.SetVariables(model.Map{"PW": "live"}))

		rehearseWithPassword(stagedFile("index", "web2", "false"), "test")
		s.ends(model.RehearsalFailed, "", 0)
		fixture.Equal(t, "the password after a failure", "live", passwordOf("shop"))

		rehearseWithPassword(goodUpdate(), "new")
		s.ends(model.RehearsalPassed, "", 2)
		fixture.Equal(t, "the password after the update", "new", passwordOf("shop"))

		rehearseWithPassword(goodUpdate(), "overtaken")
		fixture.NoError(t, s.SetVariables(model.Map{"PW": "newest"}))
		s.reachStep("ENDED")
		fixture.Equal(t, "the password that was set meanwhile", "newest", passwordOf("shop"))
	})
}
