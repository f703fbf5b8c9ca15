package apps_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A node may delete a log early only if somebody has removed its app. The server knows nothing about an app that is
// newer than its restored backup, so it does not call that app removed.
func TestRemovedAppLogs_NamesOnlyThoseOfAppsThatWereRemoved(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(1))
		web, node := f.Seen(fixture.Ctx).App("web"), f.Machines[0]
		newerThanBackup := fmt.Sprintf("app-2-%d", time.Now().UnixMilli())
		keys := []string{web.LogKey(), web.AccessLogKey(), newerThanBackup, "job-abc", "notes"}
		wantRemoved := func(when string, want ...string) {
			t.Helper()
			got, err := f.AgentCalls.RemovedAppLogs(fixture.Ctx, node.UID, node.Incarnation, keys)
			fixture.NoError(t, err)
			fixture.Equal(t, "removed logs "+when, fmt.Sprint(want), fmt.Sprint(got))
		}
		wantRemoved("while the app runs")

		_, _, err := f.RemoveApp(fixture.Ctx, web.ID)
		fixture.NoError(t, err)
		f.Advance(time.Minute)
		wantRemoved("after its removal", web.LogKey(), web.AccessLogKey())

		f.RestoreServer(t)
		wantRemoved("after a restore", web.LogKey(), web.AccessLogKey())
	})
}
