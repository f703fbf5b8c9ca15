package agent_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An internal instance waits until the directory lists it, also after a reboot that has lost the saved directory.
func TestDirectory_AnInternalInstanceNeverStartsWithoutItsRecord(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		updates, _ := w.withDirectory()
		id := w.cloud.launch()
		i := w.cloud.instances[id]
		i.Project, i.Runtime.Internal = "shop", new(true)
		record := membersUpdate(true, i.Machine)
		startsWithRecord := func() {
			t.Helper()
			pass(time.Minute)
			w.wantRunning()
			updates <- record
			pass(5 * time.Second)
			w.wantRunning(id)
		}
		a := w.start()
		startsWithRecord()
		a.stop()
		if err := os.Remove(filepath.Join(w.dir, "directory.jsonl")); err != nil {
			t.Fatal(err)
		}
		w.host.Restart()
		w.boot += "+"
		w.start()
		startsWithRecord()
	})
}
