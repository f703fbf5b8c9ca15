package registration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/registration"
)

// If its NATS user lacks a permission, the feed names that permission, and keeps the same words without flooding the
// log. Once the permission is granted, the feed works without a restart.
func TestFeed_NamesThePermissionThatIsMissing(t *testing.T) {
	configWithPermissions := func(permissions string) string {
		return `authorization: {users: [{user: us, password: s3cret, permissions: {` + permissions + `}}]}`
	}
	for _, test := range []struct {
		name        string
		permissions string
		wantUp      bool // a feed that can read, but not write, is up, and reports a problem as its Flaw
		wantProblem string
	}{
		{
			name:        "may publish no entries",
			permissions: `publish: ["$JS.API.>"], subscribe: ">"`,
			wantUp:      true,
			wantProblem: "may not publish to choria.ccm.registration.v1.>",
		},
		{
			name:        "may publish only the entries of another cluster",
			permissions: `publish: ["$JS.API.>", "choria.ccm.registration.v1.other.>"], subscribe: ">"`,
			wantUp:      true,
			wantProblem: "may not publish to choria.ccm.registration.v1.>",
		},
		{
			name:        "may not use JetStream",
			permissions: `publish: ["choria.>"], subscribe: ">"`,
			wantProblem: "may not publish to $JS.API.STREAM.INFO;",
		},
		{
			name:        "may not receive answers",
			permissions: `publish: ">", subscribe: "choria.>"`,
			wantProblem: "may not subscribe to _INBOX.>",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			const checkEvery, maxLogLines = 100 * time.Millisecond, 6
			server := startStandaloneServer(t, configWithPermissions(test.permissions))
			var log logBuffer
			feed := startFeed(t, registration.FeedOptions{
				Connect: registration.ConnectOptions{URL: "nats://us:s3cret@" + server.addr},
				Stream:  registration.StreamOptions{CheckEvery: checkEvery},
				Logger:  log.logger(),
			})
			reportedProblem := func() string {
				flaw, _ := feed.Flaw()
				return feed.State().Reason + flaw
			}

			feed.Replace(bySubject(entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)))

			waitUntil(t, "the feed names the permission and the fix", func() bool {
				return feed.State().Up == test.wantUp &&
					strings.Contains(reportedProblem(), test.wantProblem) &&
					strings.Contains(reportedProblem(), "give it publish on")
			})
			firstState := feed.State()
			wantEqual(t, "up", firstState.Up, test.wantUp)
			// The feed checks its stream ten more times, and fails in the same way.
			for range 10 {
				time.Sleep(checkEvery)
				wantEqual(t, "state after another check", feed.State(), firstState)
			}
			if lines := log.lines(); len(lines) > maxLogLines {
				t.Errorf("the log has over %d lines:\n%s", maxLogLines, strings.Join(lines, "\n"))
			}

			server.reloadConfig(t, configWithPermissions(`publish: ">", subscribe: ">"`))

			waitUntilWritten(t, feed.Keeper)
			waitUntil(t, "the feed is up without a problem", func() bool { return feed.State().Up && reportedProblem() == "" })
		})
	}
}
