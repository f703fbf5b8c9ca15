package agent_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A restarted agent registers with the epoch of its last assignments, even if it has no container left. A server that
// was rolled back to a snapshot has no other way to notice that.
func TestEpoch_OutlastsARestartOfTheAgent(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		first := w.start()
		pass(15 * time.Second)
		w.cloud.with(func() { w.cloud.epoch = "e2" })
		pass(15 * time.Second)
		first.stop()
		w.cloud.with(func() { w.cloud.epoch = "e1" })

		w.start()

		registrations := w.cloud.registrations()
		if last := registrations[len(registrations)-1]; last.Epoch != "e2" || last.AppliedRevision != 0 {
			t.Errorf("epoch = %q and applied revision = %d, want e2 and 0", last.Epoch, last.AppliedRevision)
		}
	})
}

// The agent stores its epoch while it runs, because it may be killed. It writes nothing while the epoch stays the same.
func TestEpoch_IsStoredOnlyWhenItChanges(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		file := filepath.Join(w.dir, "agent.json")
		w.start()
		pass(15 * time.Second)
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}

		w.cloud.launch() // the fake server keeps its epoch
		pass(time.Minute)
		if _, err := os.Stat(file); err == nil {
			t.Error("the agent has written its identity, although its epoch is the same")
		}

		w.cloud.with(func() { w.cloud.epoch = "e2" })
		pass(15 * time.Second)
		if _, err := os.Stat(file); err != nil {
			t.Errorf("the agent has not stored its new epoch: %v", err)
		}
	})
}
