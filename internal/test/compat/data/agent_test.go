package data_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/nspawn"
)

// TestAgent_Machines compares what an agent finds in its state directory after a restart
// of its host: machines, the processes of services, volumes and images.
func TestAgent_Machines(t *testing.T) { since(t, first, compareMachines) }

func compareMachines(t *testing.T, r release) {
	dir := r.unpack(t)
	d := nspawn.New(nspawn.Options{StateDir: filepath.Join(dir, "agent"), Launcher: nspawn.Direct, CgroupPrefix: "muster-compat"})
	began := time.Now()
	machines, err := d.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range machines {
		machines[i].Ended = recorded(machines[i].Ended, began)
	}
	r.compare(t, dir, "machines", machines)
	processes, err := d.ListProcesses(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range processes {
		processes[i].Ended = recorded(processes[i].Ended, began)
	}
	r.compare(t, dir, "processes", processes)
	volumes, err := d.Volumes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	images, err := d.Images(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.compare(t, dir, "kept", map[string][]string{"volumes": volumes, "images": images})
}

// recorded returns a moment unless it is of this run: what ran ends when it is first
// looked at after the restart.
func recorded(at, began time.Time) time.Time {
	if at.Before(began) {
		return at
	}
	return time.Time{}
}
