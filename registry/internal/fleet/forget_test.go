package fleet_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// After a restart the server does not say of a node that it beats before it has heard it. It forgets the node once a living
// one would have been heard.
func TestForget_AfterARestart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lives bool
		after time.Duration // since the server's start
		code  model.Code    // empty: it is forgotten
		says  string
	}{
		"at once":                          {false, 5 * time.Second, model.Conflict, "has sent no heartbeat since the server started: its agent may need 15s more; try again then"},
		"once a living one would be heard": {false, 20 * time.Second, "", ""},
		"one that lives":                   {true, 20 * time.Second, model.Conflict, "n1 still sends heartbeats"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				w := fixture.Open(t, fixture.Setup{Dir: dir})
				n := w.Join(t, "n1", 4, 4096)
				w.Stop()
				time.Sleep(55 * time.Second)
				w = fixture.Open(t, fixture.Setup{Dir: dir})
				defer func() { w.Stop() }()
				time.Sleep(c.after)
				if c.lives {
					w.Beat(t, n)
				}
				out, _, err := w.ForgetNode(fixture.Ctx, "n1")
				if model.CodeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.says) {
					t.Errorf("it says %v, want %s with %q", err, c.code, c.says)
				}
				if err == nil && !out.Forgotten {
					t.Errorf("it is %+v", out)
				}
			})
		})
	}
}
