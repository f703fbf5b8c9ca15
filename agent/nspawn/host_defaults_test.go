package nspawn_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/inotifylimit"
)

// newerNspawn wraps the real program. Like systemd 261, it prints a notice unless it gets the flag.
const newerNspawn = `#!/bin/bash
if [ "$1" = --help ]; then echo asked >>"$0.log"; echo '  --restrict-address-families=LIST'; exit; fi
[[ " $* " == *' --restrict-address-families= '* ]] || echo 'address families will be restricted'
%[1]s --help | grep -q restrict-address-families && exec %[1]s "$@"
for word; do shift; [ "$word" = --restrict-address-families= ] || set -- "$@" "$word"; done
exec %[1]s "$@"
`

func TestHostDefaults_AddressFamilies(t *testing.T) {
	h := newHost(t)
	d := h.open()
	wantOwnOutput := func(name string) {
		t.Helper()
		if got := outputOf(t, d, h.spec(name, "echo hello")); got != "hello\n" {
			t.Errorf("the log of %s = %q, want only hello", name, got)
		}
	}
	wantOwnOutput("a")

	installed, err := exec.LookPath("systemd-nspawn")
	if err != nil {
		t.Fatal(err)
	}
	upgraded := filepath.Join(t.TempDir(), "systemd-nspawn")
	if err := os.WriteFile(upgraded, fmt.Appendf(nil, newerNspawn, installed), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(upgraded)+":"+os.Getenv("PATH"))
	wantOwnOutput("b")
	wantOwnOutput("c")
	if asked, err := os.ReadFile(upgraded + ".log"); string(asked) != "asked\n" {
		t.Errorf("calls of --help = %q, %v; want one", asked, err)
	}
	remove(t, d)
}

func TestHostDefaults_InotifyLimit(t *testing.T) {
	for _, test := range []struct {
		name            string
		boots, readOnly bool
		before, want    int
	}{
		{name: "a boot raises it", boots: true, before: 128, want: 1024},
		{name: "a higher one stays", boots: true, before: 8192, want: 8192},
		{name: "a container leaves it", before: 128, want: 128},
		{name: "a failure stops no launch", boots: true, readOnly: true, before: 128, want: 128},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := newHost(t)
			d := h.open()
			setting := newInotifySetting(t, test.before, test.readOnly)
			d.UseInotifySetting(setting)
			spec := h.spec("a", "true")
			if test.boots {
				h.shell(t, "images", `cp -a `+spec.Image+`/. system && mkdir -p system/usr/lib/systemd &&
					printf '#!/bin/sh\n' | install /dev/stdin system/usr/lib/systemd/systemd`)
				spec.Image, spec.Command = "system", nil
			}
			if _, err := d.Launch(t.Context(), spec); err != nil {
				t.Fatal(err)
			}
			if got, err := setting.Check(); got != test.want || (err != nil) != test.readOnly {
				t.Errorf("limit = %d, %v; want %d", got, err, test.want)
			}
			remove(t, d)
		})
	}
}

func newInotifySetting(t *testing.T, limit int, readOnly bool) inotifylimit.Setting {
	t.Helper()
	path := filepath.Join(t.TempDir(), "max_user_instances")
	if err := os.WriteFile(path, fmt.Appendln(nil, limit), 0o644); err != nil {
		t.Fatal(err)
	}
	if readOnly {
		if out, err := exec.Command("mount", "--bind", "-o", "ro", path, path).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		t.Cleanup(func() { _ = unix.Unmount(path, unix.MNT_DETACH) })
	}
	return inotifylimit.Setting(path)
}
