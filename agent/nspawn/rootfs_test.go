package nspawn_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// shell runs a script on the host, in a directory below the state directory, and returns its output. $SHARED is a
// directory outside of all images and volumes.
func (h *host) shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `umask 022; mkdir -p "$0"; cd "$0"; `+script, filepath.Join(h.state, dir))
	cmd.Env = append(cmd.Environ(), "SHARED="+h.hostPaths()[0], "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// outputOf runs a machine to its end.
func outputOf(t *testing.T, d *nspawn.Driver, spec driver.Spec) string {
	t.Helper()
	if _, err := d.Launch(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	m := await(t, d, spec.Machine, exited)
	t.Logf("%s: %s", spec.Hostname, m.Reason) // a start that fails has no output
	return m.Output
}

func TestHostname_IsSetAndResolves(t *testing.T) {
	const localhost = "127.0.0.1 localhost # set by muster\n::1 localhost # set by muster\n"
	for name, c := range map[string]struct{ image, before, after string }{
		"files":            {"echo builder >hostname; echo 127.0.0.1 localhost >hosts", "", "127.0.0.1 localhost\n"},
		"empty files":      {": >hostname; : >hosts", localhost, ""},
		"links":            {"echo 10.0.0.1 db >../list; ln -sf /list hosts; ln -s ../run/name hostname", localhost, "10.0.0.1 db\n"},
		"links to outside": {"ln -sf $SHARED/file hosts; ln -s ../../../../../../../..$SHARED/file hostname", localhost, ""},
		"a pipe, a loop":   {"rm hosts; mkfifo hosts; ln -s hostname hostname", localhost, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			d := h.open()
			h.put(t, "file", "outside")
			h.shell(t, "images/minimal/etc", c.image)
			spec := h.spec("a", "hostname -F /etc/hostname; hostname; hostname -i; cat /etc/hosts")
			spec.Hostname = "web_1"
			for range 2 { // the second generation has the same disk and another address
				addr, _, _ := strings.Cut(spec.Addr, "/")
				want := "web-1\n" + addr + "\n" + c.before + addr + " web-1 # set by muster\n" + c.after
				if got := outputOf(t, d, spec); got != want {
					t.Errorf("generation %d has %q, want %q", spec.Generation, got, want)
				}
				spec = h.complete(spec)
				spec.Machine, spec.Generation = spec.Machine+"x", 2
			}
			if got := h.shell(t, ".", "cat $SHARED/file"); got != "outside" {
				t.Errorf("a file outside of the image has become %q", got)
			}
			remove(t, d)
		})
	}
}

// TestImage_OfAContainerRunsServices launches images without a command, as for a service.
func TestImage_OfAContainerRunsServices(t *testing.T) {
	for name, image := range map[string]string{
		"one program":         "mv bin/busybox .keep; rm -r ./*; mkdir bin; mv .keep bin/busybox",
		"the init of busybox": "ln -sf /bin/busybox sbin/init",
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			d := h.open()
			h.shell(t, "images/minimal", image)
			spec := h.spec("a", "")
			spec.Command = nil
			service := processSpec(run(t, d, spec).Spec.Machine, "")
			service.Command = []string{"/bin/busybox", "cat", "/etc/hostname"}
			startProcess(t, d, service)
			if p := awaitProcess(t, d, service.ProcessRef, ended); p.Output != "a\n" {
				t.Errorf("the service ended as %+v", p)
			}
			if m, err := d.Stop(t.Context(), spec.Machine, grace); err != nil || m.Reason != "stopped" {
				t.Errorf("stopped as %+v, %v", m, err)
			}
			remove(t, d)
		})
	}
}
