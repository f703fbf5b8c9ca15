package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// With the option KeepImages, the server removes an unused image that long after its pull. Imported images never
// expire, because they can't be pulled again.
func TestImages_ExpireOnlyWithARetention(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name            string
		keepImages      time.Duration
		wantOldPullKept bool
	}{
		{name: "without a retention", keepImages: 0, wantOldPullKept: true},
		{name: "with a retention of three minutes", keepImages: 3 * time.Minute, wantOldPullKept: false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				options := core.Options{KeepImages: test.keepImages, SweepInterval: 10 * time.Second}
				server := fixture.Open(t, fixture.Setup{Opts: options})
				importImage(t, server, "imported", digestA)
				oldPull := pullWebImage(t, server, 1)
				time.Sleep(3 * time.Minute)
				recentPull := pullWebImage(t, server, 2)

				time.Sleep(2 * time.Minute) // the old pull is then 5 minutes old, and the recent one 2

				fixture.Equal(t, "the old import is kept", true, server.Catalog.Image("imported") != nil)
				fixture.Equal(t, "the old pull is kept", test.wantOldPullKept, server.Catalog.Image(oldPull) != nil)
				fixture.Equal(t, "the recent pull is kept", true, server.Catalog.Image(recentPull) != nil)
			})
		})
	}
}

// pullWebImage stores the image web:TAG as a pull does, and returns that name.
func pullWebImage(t *testing.T, server *fixture.Server, tag int) (name string) {
	t.Helper()
	return server.PutPulled(t, tag)
}
