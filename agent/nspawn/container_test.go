package nspawn_test

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

// blobs is an image.Source.
type blobs map[string][]byte

func (b blobs) OpenImage(_ context.Context, digest string, offset int64) (io.ReadCloser, int64, error) {
	return io.NopCloser(bytes.NewReader(b[digest][offset:])), int64(len(b[digest])), nil
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// busyboxLayer returns a layer with a shell, which finds the other applets by itself.
func (h *host) busyboxLayer(t testing.TB) []byte {
	program, err := os.ReadFile(filepath.Join(h.state, "images/minimal/bin/busybox"))
	noError(t, err)
	return ocitest.Layer(t, ocitest.File("bin/busybox", string(program)), ocitest.Symlink("bin/sh", "busybox"))
}

// containerSpec stores an OCI image with busybox and these layers, and returns an idle machine of it.
func (h *host) containerSpec(t testing.TB, name string, layers ...[]byte) driver.Spec {
	return h.configuredSpec(t, name, model.ImageConfig{}, layers...)
}

// configuredSpec is containerSpec for an image with a configuration.
func (h *host) configuredSpec(t testing.TB, name string, config model.ImageConfig, layers ...[]byte) driver.Spec {
	from, platform := blobs{}, model.ImagePlatform{Architecture: runtime.GOARCH, Config: config}
	for _, layer := range append([][]byte{h.busyboxLayer(t)}, layers...) {
		digest := ocitest.Digest(layer)
		from[digest] = layer
		platform.Layers = append(platform.Layers, model.ImageLayer{Digest: digest, Size: int64(len(layer))})
	}
	digest := ocitest.Digest([]byte(name))
	manifest, err := json.Marshal(model.ImageManifest{Digest: digest, Platforms: []model.ImagePlatform{platform}})
	noError(t, err)
	from[digest] = manifest
	puller := image.NewPuller(image.PullerOptions{Store: image.Open(filepath.Join(h.state, "images")), From: from})
	noError(t, puller.Pull(t.Context(), name, digest))
	spec := h.spec(name, "")
	spec.Image, spec.ImageDigest = name, digest
	spec.Command, spec.Idle = nil, true
	spec.CPUPercent = 100
	return spec
}

// runScript runs a script as root in a machine, and returns the words of its output.
func runScript(t *testing.T, d *nspawn.Driver, machine, script string) string {
	t.Helper()
	var out bytes.Buffer
	spec := driver.ExecSpec{Machine: machine, User: "0", Command: []string{"sh", "-c", "exec 2>&1\n" + script}}
	exit, err := d.Exec(t.Context(), spec, driver.Streams{Stdout: &out})
	if err != nil || exit.Failure != "" {
		t.Fatalf("%s: %v, %v", script, exit, err)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// awaitText polls until a log contains a text, and returns the log.
func awaitText(t *testing.T, text string, read func() string) string {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		log := read()
		if strings.Contains(log, text) {
			return log
		}
		if time.Now().After(deadline) {
			t.Fatalf("%q is missing in %q", text, log)
		}
	}
}

// startAndAwait starts a process, and returns its log once that contains a text.
func startAndAwait(t *testing.T, d *nspawn.Driver, spec driver.ProcessSpec, text string) string {
	t.Helper()
	if p := startProcess(t, d, spec); strings.HasPrefix(p.Reason, "could not start") {
		t.Fatal(p.Reason, p.Output)
	}
	return awaitText(t, text, func() string { return logged(t, d, spec.ProcessRef) })
}

func TestContainer_HasTheFilesOfItsLayers(t *testing.T) {
	h := newHost(t)
	d := h.open()
	owned := func(name string, kind byte, mode int64) ocitest.Entry {
		return ocitest.Entry{Header: tar.Header{Name: name, Typeflag: kind, Mode: mode, Uid: 1000}}
	}
	file := ocitest.File
	spec := h.containerSpec(t, "a",
		ocitest.Layer(t, owned("tmp", tar.TypeDir, 0o1777), owned("a", tar.TypeDir, 0o750), owned("a/b", tar.TypeDir, 0o700),
			owned("again", tar.TypeDir, 0o700), owned("gone", tar.TypeDir, 0o700),
			owned("a/pipe", tar.TypeFifo, 0o620), owned("run/pipe", tar.TypeFifo, 0o660)),
		ocitest.Layer(t, file("tmp/x", ""), owned("a", tar.TypeDir, 0o751), file("a/b/x", ""), file(".wh.again", ""), file("gone/x", "")),
		ocitest.Layer(t, file("again/x", ""), file(".wh.gone", "")))
	run(t, d, spec)
	for script, want := range map[string]string{
		"stat -c %a:%u /tmp /a /a/b /again":       "1777:1000 751:1000 700:1000 755:0",
		"stat -c %F:%a:%u /a/pipe /run/pipe":      "fifo:620:1000 fifo:660:1000",
		"ls -d /.dockerenv /gone 2>/dev/null":     "/.dockerenv",
		"ls /sys/class/net; echo /sys/firmware/*": "eth0 lo /sys/firmware/*",
	} {
		if got := runScript(t, d, spec.Machine, script); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
	if _, err := os.Stat("/sys/kernel/security/apparmor/profiles"); err == nil {
		if got := runScript(t, d, spec.Machine, "cat /proc/self/attr/current"); strings.Contains(got, "unconfined") {
			t.Error("the node's AppArmor profiles can attach to its programs")
		}
	}
	remove(t, d)
}

func TestContainer_StopReachesChildren(t *testing.T) {
	h := newHost(t)
	d := h.open()
	const loop = "while :; do sleep 0.05; done\n"
	machine := h.containerSpec(t, "a", ocitest.Layer(t,
		ocitest.File("child", "#!/bin/sh\ntrap 'sleep 0.2; echo saved; exit' TERM\ntrap 'echo asked; exit' USR1\necho ready\n"+loop),
		ocitest.File("plain", "#!/bin/sh\n/child\necho ended\n"),
		ocitest.File("other", "#!/bin/busybox sh\n/child\necho ended\n"),
		ocitest.File("trapping", "trap 'sleep 0.3; kill -USR1 $!; wait; exit' TERM\n/child &\nwait\n")))
	for name, c := range map[string]struct {
		command []string
		want    string
	}{
		"a command line":       {[]string{"sh", "-c", "/child; echo ended"}, "saved\n"},
		"a script":             {[]string{"/plain"}, "saved\n"},
		"another interpreter":  {[]string{"/other"}, "saved\n"},
		"a script with a trap": {[]string{"sh", "/trapping"}, "asked\n"},
	} {
		machine.Command, machine.Idle = c.command, false
		run(t, d, machine)
		spec := processSpec(machine.Machine, "")
		spec.Command = c.command
		startAndAwait(t, d, spec, "ready")
		p, err := d.StopProcess(t.Context(), spec.ProcessRef, driver.Stop{Grace: grace})
		if err != nil || p.Overdue || !strings.HasSuffix(p.Output, c.want) {
			t.Errorf("%s as a service: %+v, %v", name, p, err)
		}
		awaitText(t, "ready", func() string { return h.console(machine.Machine) })
		if m, err := d.Stop(t.Context(), machine.Machine, grace); err != nil || !strings.HasSuffix(m.Output, c.want) {
			t.Errorf("%s as the entrypoint: %q, %v", name, m.Output, err)
		}
		remove(t, d)
	}
	run(t, d, machine)
	spec := processSpec(machine.Machine, "(trap '' TERM; echo ready; "+loop+"); echo ended")
	startAndAwait(t, d, spec, "ready")
	if p, err := d.StopProcess(t.Context(), spec.ProcessRef, driver.Stop{Grace: time.Second / 10}); err != nil || !p.Overdue {
		t.Errorf("a child that ignores the signal: %+v, %v", p, err)
	}
	remove(t, d)
}
