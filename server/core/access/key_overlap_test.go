package access_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The first rotation promises an hour. The second one comes at once, and neither ends nor extends that hour, unless its
// own overlap is shorter.
func TestKeyOverlap_OfTheFirstSecretAfterTwoRotations(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name                 string
		secondOverlap, lasts time.Duration
	}{
		{name: "a longer second overlap", secondOverlap: 5 * time.Hour, lasts: time.Hour},
		{name: "a shorter second overlap", secondOverlap: 10 * time.Minute, lasts: 10 * time.Minute},
	} {
		t.Run(test.name, func(t *testing.T) {
			fixture.InVirtualTime(t, func(t *testing.T, server *fixture.Server, _ *fixture.CountingStore) {
				key, first := server.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
				stream := model.PrincipalOf(server.Holder(t, first))
				_, second, _, err := server.Access.RotateAccessKey(fixture.Ctx, key.ID, time.Hour)
				fixture.NoError(t, err)
				_, _, _, err = server.Access.RotateAccessKey(fixture.Ctx, key.ID, test.secondOverlap)
				fixture.NoError(t, err)
				fixture.RequireSameOnDisk(t, server)

				synctest.Sleep(test.lasts - time.Second)
				fixture.NoError(t, authenticate(server, first))
				fixture.Equal(t, "its stream goes on", true, server.Access.Admitted(stream))

				synctest.Sleep(2 * time.Second)
				fixture.WantCode(t, authenticate(server, first), model.Unauthenticated)
				fixture.Equal(t, "its stream goes on afterwards", false, server.Access.Admitted(stream))
				fixture.Equal(t, "the second secret works", test.secondOverlap > test.lasts,
					authenticate(server, second) == nil)
			})
		})
	}
}

func TestKeyOverlap_LimitsTheNumberOfOldSecrets(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	key, first := server.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
	for range model.MaxOldSecrets {
		_, _, _, err := server.Access.RotateAccessKey(fixture.Ctx, key.ID, time.Hour)
		fixture.NoError(t, err)
	}

	_, _, _, err := server.Access.RotateAccessKey(fixture.Ctx, key.ID, time.Hour)

	fixture.WantCode(t, err, model.Limit)
	fixture.NoError(t, authenticate(server, first))
}
