package nspawn_test

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// asOwner runs a script as `muster exec` does, and returns its output.
func asOwner(ctx context.Context, d *nspawn.Driver, name, script string, window *driver.Window) string {
	var out strings.Builder
	spec := shell(name, script)
	spec.User, spec.Setuid, spec.KeepsBackground, spec.Window = "0", true, true, window
	if _, err := d.Exec(ctx, spec, driver.Streams{Stdout: &out}); err != nil {
		return err.Error()
	}
	return out.String()
}

// wantBackgroundJobs checks which processes outlive their command in a booted system.
func wantBackgroundJobs(t *testing.T, d *nspawn.Driver, name string) {
	t.Helper()
	const job = `trap '' HUP; (until [ -e /go ]; do sleep 0.1; done; seq 100000 || [ -n "$TERM" ] && echo stayed >>/jobs) & seq 30000`
	for _, window := range []*driver.Window{nil, {Rows: 24, Columns: 80}} {
		if lines := strings.Fields(asOwner(t.Context(), d, name, job, window)); len(lines) != 30000 {
			t.Errorf("a command whose child holds its output has printed %d of 30000 lines", len(lines))
		}
	}
	awaitText(t, "stayed\nstayed", func() string { return within(t, d, name, "touch /go /jobs; cat /jobs") })

	within(t, d, name, "sleep 600 & echo $! >/of-a-check")
	connection, disconnect := context.WithCancel(t.Context())
	ended := make(chan string)
	go func() { ended <- asOwner(connection, d, name, "setsid sleep 600 & echo $! >/disconnected; wait", nil) }()
	awaitText(t, "started", func() string { return within(t, d, name, "[ ! -s /disconnected ] || echo started") })
	disconnect()
	<-ended
	awaitText(t, "killed", func() string {
		return within(t, d, name, "[ -e /proc/$(cat /of-a-check) -o -e /proc/$(cat /disconnected) ] || echo killed")
	})
}

// wantSystemSettings checks a booted system with 1 GiB of memory.
func wantSystemSettings(t *testing.T, d *nspawn.Driver, name string) {
	t.Helper()
	got := within(t, d, name, "cat /proc/self/oom_score_adj; df -m --output=size /dev/shm /run | tail -n 2")
	if strings.Join(strings.Fields(got), " ") != "500 512 256" {
		t.Errorf("the OOM score and the MiB of /dev/shm and /run are %q", got)
	}
	if _, err := os.Stat("/sys/kernel/security/apparmor/profiles"); err != nil {
		return
	}
	if got := within(t, d, name, "cat /proc/1/attr/current /proc/self/attr/current"); strings.Contains(got, "unconfined") {
		t.Errorf("the node's AppArmor profiles would attach to the children of %q", got)
	}
}

// wantEmergencyAsProblem activates the target, without the shell that would stop the other units.
func wantEmergencyAsProblem(t *testing.T, d *nspawn.Driver, name string) {
	t.Helper()
	within(t, d, name, "systemctl start --job-mode=ignore-dependencies emergency.target")
	if found := d.FailedUnits(t.Context()); len(found) != 1 || found[0].Notice || !strings.Contains(found[0].Message, "emergency mode") {
		t.Errorf("in emergency mode it is said to have %+v", found)
	}
}
