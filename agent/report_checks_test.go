package agent_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// A check that runs every five seconds is reported about once a minute while it passes, and every ten seconds while it
// fails.
func TestAgent_ReportsPassingChecksLessOften(t *testing.T) {
	for status, want := range map[string]struct{ least, most int }{"0": {8, 10}, "2": {50, 70}} {
		t.Run("exit "+status, func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				id := w.cloud.launch()
				w.cloud.service(id, model.WantRunning)
				check := model.Check{Name: "up", Kind: model.ExecCheck, Command: []string{"exit", status, "output"}, Interval: 5 * time.Second}
				w.cloud.instances[id].Services[0].Checks = []model.Check{check.WithDefaults()}
				w.start()
				pass(time.Minute)
				_, before := w.cloud.report()
				pass(10 * time.Minute)
				newest, after := w.cloud.report()
				result := newest.Instances[0].Services[0].Checks[0]
				if n := after - before; n < want.least || n > want.most || time.Since(*result.At) > 80*time.Second {
					t.Errorf("%d reports in ten minutes, want %+v; the last has %+v", n, want, result)
				}
			})
		})
	}
}
