package nspawn_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

// blockingUserData holds the boot up until the test lets it continue.
const blockingUserData = "#!/bin/sh\necho ran >>/ran\nuntil [ -e /continue ]; do sleep 0.1; done\n"

func booted(m driver.Status) bool { return m.State == driver.Running && !m.Booting }

// completeFirstBoot enters a machine whose boot hangs, and returns it after the boot.
func completeFirstBoot(t *testing.T, d *nspawn.Driver, name string) driver.Status {
	t.Helper()
	awaitText(t, "ran", func() string { return within(t, d, name, "cat /ran 2>/dev/null; true") })
	if m := await(t, d, name, func(m driver.Status) bool { return m.Booting }); m.StopGrace != 90*time.Second {
		t.Errorf("it gets %s to stop", m.StopGrace)
	}
	wantUserDataResult(t, d, name, model.UserDataSucceeded, "")
	m := await(t, d, name, booted)
	wantInside(t, d, name, "KEY=two\nlines", "NoNewPrivs:\t0", "/tmp is overlayfs")
	wantWholeServiceLog(t, d, name)
	return m
}

// wantUserDataResult lets blockingUserData continue. Like an agent, it lists the machine only when Watch names it.
func wantUserDataResult(t *testing.T, d *nspawn.Driver, name string, want model.UserDataStatus, unit string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	changes := d.Watch(ctx)
	m := await(t, d, name, func(m driver.Status) bool { return m.UserData == model.UserDataPending })
	within(t, d, name, "touch /continue")
	for range changes {
		m = await(t, d, name, func(driver.Status) bool { return true })
		if m.UserData != model.UserDataPending {
			cancel()
		}
	}
	if m.UserData != want || m.UserDataFailedUnit != unit {
		t.Errorf("user data = %q in %q, want %q in %q", m.UserData, m.UserDataFailedUnit, want, unit)
	}
}

// wantFailedUserData boots a second machine from the image debian.
func wantFailedUserData(t *testing.T, h *host, d *nspawn.Driver) {
	t.Helper()
	spec := h.spec("f", "")
	spec.Image, spec.Command, spec.CPUPercent, spec.MemoryMB = "debian", nil, 200, 1024
	spec.FirstBoot = &model.FirstBoot{UserDataID: "script"}
	d.SetSecrets(spec.Machine, map[string][]byte{"script": []byte(blockingUserData + "exit 1\n")})
	run(t, d, spec)
	wantUserDataResult(t, d, spec.Machine, model.UserDataFailed, "muster-user-data.service")
}

// wantWholeServiceLog runs a service that opens its output again.
func wantWholeServiceLog(t *testing.T, d *nspawn.Driver, name string) {
	t.Helper()
	spec := processSpec(name, "echo one; echo two >/dev/stderr; echo three >/dev/stdout")
	startProcess(t, d, spec)
	awaitProcess(t, d, spec.ProcessRef, ended)
	if got := logged(t, d, spec.ProcessRef); got != "one\ntwo\nthree\n" {
		t.Errorf("the log of a service is %q", got)
	}
	if err := d.RemoveProcess(t.Context(), spec.ProcessRef); err != nil {
		t.Error(err)
	}
}

// wantInside looks for texts in what a person's command sees of a machine.
func wantInside(t *testing.T, d *nspawn.Driver, name string, texts ...string) {
	t.Helper()
	var out strings.Builder
	spec := shell(name, `cat /proc/1/environ /proc/1/comm /proc/self/status; stat -fc '%n is %T' /tmp; wc -l /ran`)
	spec.User, spec.Setuid = "0", true
	_, err := d.Exec(t.Context(), spec, driver.Streams{Stdout: &out, Stderr: &out})
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%q is missing in %q, %v", text, out.String(), err)
		}
	}
}

// rebootAndRescue starts a stopped system as if an older agent had created its disk.
func rebootAndRescue(t *testing.T, h *host, d *nspawn.Driver, spec driver.Spec) {
	t.Helper()
	h.shell(t, "disks/"+spec.Disk, "rm standalone")
	spec.Machine, spec.Generation = spec.Machine+"b", spec.Generation+1
	run(t, d, spec)
	if m := await(t, d, spec.Machine, booted); m.UserData != "" {
		t.Errorf("user data = %s at the second boot, want none", m.UserData)
	}
	wantInside(t, d, spec.Machine, "NoNewPrivs:\t1", "/tmp is tmpfs", "1 /ran")
	within(t, d, spec.Machine, "systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	if m := await(t, d, spec.Machine, exited); m.ReasonCode != model.BecauseRebooted {
		t.Errorf("after a reboot it is %+v", m)
	}
	spec.Machine, spec.Generation, spec.Rescue = spec.Machine+"c", spec.Generation+1, true
	run(t, d, spec)
	wantInside(t, d, spec.Machine, "muster-init\n", "1 /ran")
}

func TestPayload_OfASystemImage(t *testing.T) {
	h := newHost(t)
	d := h.open()
	if got := outputOf(t, d, h.spec("a", "echo one; kill 1; sleep 0.2; echo two >/dev/stdout; echo $HOME")); got != "one\ntwo\n/root\n" {
		t.Errorf("its log is %q", got)
	}
	name := run(t, d, h.spec("b", "trap '' TERM; touch /deaf; sleep 600")).Spec.Machine
	awaitText(t, "deaf", func() string { return within(t, d, name, "ls /") })
	if m, err := d.Stop(t.Context(), name, 50*time.Millisecond); err != nil || !m.Overdue {
		t.Errorf("after a kill it is %+v, %v", m, err)
	}
	remove(t, d)
}
