package access_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// Deletions follow a clock that has jumped ahead only after an hour, also if it was ahead when the server started.
func TestRetention_DistrustsAClockThatJumpsAhead(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name     string
		restarts bool
		aheadFor time.Duration
		wantKept bool
	}{
		{name: "for half an hour", aheadFor: 30 * time.Minute, wantKept: true},
		{name: "during a restart", restarts: true, aheadFor: 30 * time.Minute, wantKept: true},
		{name: "for good", aheadFor: 90 * time.Minute},
	} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			var ahead atomic.Int64
			clock := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			setup := fixture.Setup{Dir: dir, Opts: fixture.ForDays(core.Options{Now: clock})}
			server := fixture.Open(t, setup)
			server.AuditRefused(model.Principal{Action: "old"}, model.Errorf(model.Forbidden, "no"))
			input := model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer, ExpiresAt: new(clock().AddDate(0, 1, 0))}
			key, _ := server.MustCreateKey(t, input)
			time.Sleep(61 * time.Minute)

			ahead.Store(int64(365 * 24 * time.Hour))
			if test.restarts {
				server.Stop()
				server = fixture.Open(t, setup)
			}
			synctest.Sleep(test.aheadFor)

			fixture.Equal(t, test.name+": the audit is kept", test.wantKept, len(auditLines(t, server, nil)) > 0)
			fixture.Equal(t, test.name+": the key is kept", test.wantKept, server.View().Key(key.ID) != nil)
			server.Stop()
		})
	}
}
