package agent_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/credentials/credentialstest"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// If agent.json is empty, the agent registers as the same node from the file's copy, rewrites the file and logs its
// name.
func TestAgent_ReadsTheCopyOfADamagedIdentity(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start().stop()
		file := filepath.Join(w.dir, "agent.json")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		w.start()
		all := w.cloud.registrations()
		if len(all) != 2 || all[1].BirthToken != all[0].BirthToken || all[1].UID == nil || all[1].Incarnation != all[0].Incarnation+1 {
			t.Errorf("registered as %+v, want the same node again", all)
		}
		if text, err := os.ReadFile(file); err != nil || len(text) == 0 || !strings.Contains(w.log.String(), file) {
			t.Errorf("the file has %q, %v; want it written anew, and named in the log", text, err)
		}
	})
}

// TestAgent_ReadsTheCopyOfDamagedCredentials damages each file of a node that has joined: the next agent has the same
// credentials, and repairs the file.
func TestAgent_ReadsTheCopyOfDamagedCredentials(t *testing.T) {
	for _, name := range []string{"joined.json", "access.key", "node.key", "node.crt", "ca.crt"} {
		for kind, text := range map[string]string{"empty": "", "zeros": "\x00\x00\x00", "another": "{}"} {
			t.Run(name+" "+kind, func(t *testing.T) {
				play(t, func(t *testing.T, w *world) {
					had, _ := joinedNode(t, w.dir, credentialstest.NewCA(t, time.Now()))
					w.credentials = had
					w.start().stop() // makes the copy
					file := filepath.Join(w.dir, name)
					whole, err := os.ReadFile(file)
					if err != nil {
						t.Fatal(err)
					}
					if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
					if w.credentials, err = credentials.Open(w.dir); err != nil {
						t.Fatal(err)
					}
					if w.credentials.Key() != had.Key() || w.credentials.UID() != had.UID() || w.credentials.Server() != had.Server() {
						t.Errorf("it is %s at %s, not as before", w.credentials.UID(), w.credentials.Server())
					}
					w.start()
					if now, err := os.ReadFile(file); err != nil || string(now) != string(whole) || !strings.Contains(w.log.String(), file) {
						t.Errorf("the file has %q, %v; want it as before, and named in the log", now, err)
					}
				})
			})
		}
	}
}

// If services.json is damaged, the agent logs the file's name and still registers.
func TestAgent_NamesTheFileOfDamagedServiceRecords(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		file := filepath.Join(w.dir, "services.json")
		if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		w.start()
		if len(w.cloud.registrations()) != 1 || !strings.Contains(w.log.String(), file) {
			t.Errorf("the agent registered %d times and logged\n%s", len(w.cloud.registrations()), w.log.String())
		}
	})
}

// conditions are those of the newest heartbeat.
func (w *world) conditions() (found []model.NodeConditionInput) {
	w.cloud.with(func() {
		if w.cloud.beat.Conditions != nil {
			found = *w.cloud.beat.Conditions
		}
	})
	return found
}

// damagedDriver has a machine whose record is damaged until it is mended.
type damagedDriver struct {
	*drivertest.Fake
	machine string
	mended  atomic.Pointer[driver.Spec]
	refuse  error
}

func (d *damagedDriver) List(ctx context.Context) ([]driver.Status, error) {
	all, err := d.Fake.List(ctx)
	for k := range all {
		if s := all[k].Spec; s.Machine == d.machine && d.mended.Load() == nil {
			all[k].Damage = "machine.json: unexpected end of JSON input"
			all[k].Spec = driver.Spec{Machine: s.Machine, Disk: s.Disk, Instance: s.Instance, Generation: s.Generation}
		}
	}
	return all, err
}

func (d *damagedDriver) Mend(_ context.Context, spec driver.Spec) error {
	if d.refuse == nil {
		d.mended.Store(&spec)
	}
	return d.refuse
}

// The agent rewrites a machine's damaged record from its assignment, or reports a condition if the driver can't do
// that.
func TestAgent_MendsADamagedRecord(t *testing.T) {
	for name, refuse := range map[string]error{"it can": nil, "it cannot": errors.New("the image is gone")} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				var d *damagedDriver
				w.wrap = func(one driver.Driver) driver.Driver {
					d = &damagedDriver{Fake: one.(*drivertest.Fake), machine: "k3f9-i-1-1", refuse: refuse}
					return d
				}
				w.start()
				w.cloud.launch()
				pass(time.Minute)
				if refuse == nil {
					if spec := d.mended.Load(); spec == nil || spec.MemoryMB == 0 || spec.Image == "" {
						t.Errorf("mended with %+v", spec)
					}
					return
				}
				found := w.conditions()
				if len(found) != 1 || found[0].Code != model.RecordDamaged || found[0].Object != "i-1" || !strings.Contains(found[0].Message, "machine.json") {
					t.Errorf("it reports %+v", found)
				}
			})
		})
	}
}
