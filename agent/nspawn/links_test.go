package nspawn_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func TestLinks_OnDebian12And13(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", tier.Internet)
	for _, release := range []string{"bookworm", "trixie"} {
		t.Run(release, func(t *testing.T) {
			// With curl, it shares the download of TestFilter_OnDebian12And13.
			h := bootHost(t, testhost.Options{Release: release, Packages: []string{"curl"}, Unfiltered: true})
			runInside(t, h, []string{"TestLinks_StayInTheRoot", "TestLinks_KeepThe", "TestLinks_OfAPersistentRoot"})
		})
	}
}

// wantProblem fails unless the driver has one problem with a code and a text, or none if the text is empty.
func wantProblem(t *testing.T, d *nspawn.Driver, code, text string) {
	t.Helper()
	found := slices.DeleteFunc(d.Problems(t.Context()), func(c model.NodeConditionInput) bool { return c.Code != code })
	if text == "" && len(found) == 0 {
		return
	}
	if text == "" || len(found) != 1 || found[0].Object != "i-1" || !strings.Contains(found[0].Message, text) {
		t.Errorf("problems = %+v, want %s with %q", found, code, text)
	}
}

// TestLinks_KeepTheFlagsOfNestedMounts has a system image whose /run and /dev lead to the node.
func TestLinks_KeepTheFlagsOfNestedMounts(t *testing.T) {
	h := volumeHost(t, "true", "")
	d, outside := h.open(), h.shared()+"/outside"
	noError(t, testhost.BuildRoot(t.Context(), h.state+"/images/debian",
		"systemd", "dbus", "base-files", "libc-bin", "coreutils", "bash", "dash", "util-linux", "mount"))
	h.shell(t, "images/debian", `mkdir -p $SHARED/outside .$SHARED/outside var/www; ln -s /var/www app
rm -rf run dev; ln -s $SHARED/outside run; ln -s $SHARED/outside dev`)
	for name, c := range map[string]struct{ boots, hasUserNamespace bool }{
		"plain": {}, "booted": {boots: true}, "user namespace": {hasUserNamespace: true}, "both": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			h.shell(t, "volumes", "rm -rf ./*")
			spec := h.spec("a", "sleep 600")
			spec.Image, spec.CPUPercent, spec.MemoryMB = "debian", 200, 1024
			if c.boots {
				spec.Command = nil
			}
			spec.Volumes = []model.VolumeMount{
				{Name: "www", Path: "/var/www", ReadOnly: true},
				{Name: "uploads", Path: "/app/new/uploads"},
				{Name: "archive", Path: "/app/new/uploads/archive", ReadOnly: true},
			}
			spec.Runtime = model.Runtime{
				UserNamespace: &c.hasUserNamespace,
				Secrets:       []model.SecretMount{{ID: "key", Path: "/app/new/uploads/key", UID: new(7)}},
			}
			d.SetSecrets(spec.Machine, map[string][]byte{"key": []byte("hidden")})
			defer remove(t, d)
			run(t, d, spec)
			await(t, d, spec.Machine, booted)
			const write = `cd /app; for f in x new/uploads/x new/uploads/archive/x new/uploads/key; do
	touch $f 2>/dev/null && echo $f; done`
			outputs := map[string]string{
				write:                      "new/uploads/x",
				"cat /app/new/uploads/key": "hidden",
				"cd /app/new; stat -c %u . uploads uploads/key": "0 0 7",
			}
			if c.hasUserNamespace {
				outputs[`for m in /var/www /app/new/uploads/archive /app/new/uploads/key /app/new/uploads; do
	mount -o remount,bind,rw $m 2>/dev/null && echo $m; done`] = "/app/new/uploads"
			}
			wantOutputs(t, d, spec.Machine, "0", outputs)
			if got := h.shell(t, "volumes", "stat -c %u uploads/x uploads/key www/new/uploads"); got != "0\n0\n0\n" {
				t.Errorf("the owners on the node are %q, want root", got)
			}
			wantUntouched(t, outside)
		})
	}
}

func TestLinks_KeepTheSubmountsOfABindMount(t *testing.T) {
	h := volumeHost(t, "mkdir -p var/www; ln -s /var/www app", "true")
	d := h.open()
	h.shell(t, ".", "mkdir -p $SHARED/site/disk")
	noError(t, unix.Mount("muster-test", h.shared()+"/site/disk", "tmpfs", 0, ""))
	defer func() { noError(t, unix.Unmount(h.shared()+"/site/disk", unix.MNT_DETACH)) }()
	h.put(t, "site/disk/page", "page")
	spec := h.spec("a", "cat /app/site/disk/page; touch /app/site/disk/x 2>/dev/null || echo ' is read-only'")
	spec.Volumes = []model.VolumeMount{
		{Name: "data", Path: "/var/www"},
		{HostPath: h.shared() + "/site", Path: "/app/site", ReadOnly: true},
	}
	_, err := d.Launch(t.Context(), spec)
	noError(t, err)
	if m := await(t, d, spec.Machine, exited); m.Output != "page is read-only\n" {
		t.Errorf("output = %q, reason = %q; want the page of a read-only mount", m.Output, m.Reason)
	}
	remove(t, d)
}

func TestLinks_OfAPersistentRootNeedARescue(t *testing.T) {
	h := volumeHost(t, "mkdir -p $SHARED/outside .$SHARED/outside; rm -rf run; ln -s $SHARED/outside run", "")
	d := h.open()
	spec := h.spec("a", "sleep 600")
	spec.Root = &model.InstanceRoot{Volume: "a.root", Fill: true, New: true}
	noError(t, os.MkdirAll(h.state+"/volumes/a.root", 0o755))
	noError(t, d.FillRoot(t.Context(), spec))
	m, err := d.Launch(t.Context(), spec)
	if err != nil || m.State != driver.Exited || !strings.Contains(m.Reason, "run muster instance rescue i-1") {
		t.Errorf("launched as %+v, %v; want a refusal with the fix", m, err)
	}
	remove(t, d)

	spec.Rescue = true
	run(t, d, spec)
	const said = "the symbolic link /run was renamed to /run.link"
	wantProblem(t, d, model.LinkRenamed, said)
	if log := h.console(spec.Machine); !strings.Contains(log, said) {
		t.Errorf("log = %q, want %q", log, said)
	}
	remove(t, d)

	spec.Rescue = false
	run(t, d, spec)
	wantOutputs(t, d, spec.Machine, "0", map[string]string{"stat -c %F /run /run.link": "directory symbolic link"})
	wantProblem(t, d, model.LinkRenamed, "")
	wantUntouched(t, h.shared()+"/outside")
	remove(t, d)
}

// TestLinks_HiddenMountWaitsForItsFiles starts an app that was stopped during the upgrade, and follows the advice.
func TestLinks_HiddenMountWaitsForItsFiles(t *testing.T) {
	h := volumeHost(t, "mkdir -p var/www; ln -s /var/www app", "mkdir uploads ../uploads; echo old >uploads/photo")
	d := h.open()
	spec := h.spec("a", "sleep 600")
	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/var/www"}, {Name: "uploads", Path: "/app/uploads"}}
	const rename = "mv /var/www/uploads /var/www/uploads.old"
	for _, script := range []string{"cat /app/uploads/photo", "cat /app/uploads/photo; " + rename} {
		run(t, d, spec)
		wantProblem(t, d, model.MountHidden, "muster exec i-1 -- "+rename)
		wantOutputs(t, d, spec.Machine, "0", map[string]string{script: "old"})
		remove(t, d)
	}
	run(t, d, spec)
	wantProblem(t, d, model.MountHidden, "")
	within(t, d, spec.Machine, "cp /app/uploads.old/photo /app/uploads")
	if got := h.shell(t, "volumes", "cat uploads/photo"); got != "old\n" {
		t.Errorf("the volume has %q", got)
	}
	remove(t, d)
}

// TestLinks_LeaveAVolumeToItsUser has a mount point of root in a new volume, which is no data of another user.
func TestLinks_LeaveAVolumeToItsUser(t *testing.T) {
	h := volumeHost(t, "true", "")
	d := h.open()
	spec := h.containerSpec(t, "a", ocitest.Layer(t, ocitest.Dir("var/www"), ocitest.Symlink("app", "/var/www")))
	spec.Volumes = []model.VolumeMount{{Name: "www", Path: "/var/www"}, {Name: "uploads", Path: "/app/new/uploads"}}
	run(t, d, spec)
	service := processSpec(spec.Machine, "touch /app/x /app/new/x /app/new/uploads/x; echo done")
	service.User = "70"
	if log := startAndAwait(t, d, service, "done"); log != "done\n" {
		t.Errorf("log = %q, want no error", log)
	}
	remove(t, d)
}
