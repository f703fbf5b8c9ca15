package nspawn_test

import (
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

const nodeResolver = "nameserver 192.0.2.1\nsearch node.example\n"

// openWithSettings returns a driver that has nodeResolver, and allows the device /dev/zero.
func (h *host) openWithSettings(t *testing.T) *nspawn.Driver {
	noError(t, os.WriteFile(h.state+"/resolv.conf", []byte(nodeResolver), 0o644))
	return nspawn.New(nspawn.Options{
		StateDir:     h.state,
		CgroupPrefix: h.prefix + "group",
		Launcher:     testLauncher(),
		ResolvConf:   h.state + "/resolv.conf",
		HostPaths:    append(h.hostPaths(), "/dev/zero"),
	})
}

func TestContainer_S6OverlayIsProcessOne(t *testing.T) {
	h := newHost(t)
	d := h.open()
	const script = "#!/bin/sh\ntrap 'echo bye; exit 3' TERM\necho \"pid $$.\"\nwhile :; do sleep 1 & wait; done\n"
	machine := h.containerSpec(t, "a", ocitest.Layer(t, ocitest.File("init", script), ocitest.Dir("package/admin/s6-overlay")))
	if m := run(t, d, machine); m.Capabilities != model.DefaultCapabilities {
		t.Errorf("it reports %v", m.Capabilities.Names())
	}
	const look = "cat /proc/1/comm; grep CapEff /proc/self/status; grep -c ' /proc/sys proc ro' /proc/mounts; ls /proc/$$/fd; true"
	const confined = " CapEff: 00000000a80425fb 1 0 1 2"
	spec := processSpec(machine.Machine, "exec /init")
	for _, log := range []string{"pid 1.", "bye\npid 1."} {
		if got := runScript(t, d, machine.Machine, look); got != "sh"+confined {
			t.Errorf("without the service, a command sees %q", got)
		}
		startAndAwait(t, d, spec, log)
		if got := runScript(t, d, machine.Machine, look); got != "init"+confined {
			t.Errorf("a command sees %q", got)
		}
		p, err := d.StopProcess(t.Context(), spec.ProcessRef, driver.Stop{Grace: grace})
		if err != nil || p.ExitCode == nil || *p.ExitCode != 3 {
			t.Errorf("stopped: %+v, %v", p, err)
		}
	}
	remove(t, d)
	machine.Command, machine.Idle = []string{"/init"}, false
	for _, withInit := range []*bool{nil, new(true)} {
		machine.Runtime.Init = withInit
		run(t, d, machine)
		awaitText(t, "pid ", func() string { return h.console(machine.Machine) })
		m, err := d.Stop(t.Context(), machine.Machine, grace)
		if err != nil || strings.Contains(m.Output, "pid 1.") != (withInit == nil) || !strings.HasSuffix(m.Output, "bye\n") {
			t.Errorf("as the entrypoint: %q, %v", m.Output, err)
		}
		remove(t, d)
	}
}

func TestContainer_ReadOnlyRootGetsArtifactsAndNameServers(t *testing.T) {
	h := newHost(t)
	d := h.openWithSettings(t)
	machine := h.containerSpec(t, "a")
	machine.Runtime = inTestedMode(model.Runtime{ReadOnly: new(true), DNSSearch: []string{"app.example"}})
	run(t, d, machine)
	noError(t, os.WriteFile(h.state+"/resolv.conf", []byte("nameserver 192.0.2.2\n"), 0o644))
	noError(t, d.UpdateResolvers(t.Context()))
	_, err := install(t, d, machine.Machine, ocitest.Layer(t, ocitest.File("a", "content\n")))
	noError(t, err)
	const want = "nameserver 192.0.2.2 search app.example content touch: /x: Read-only file system"
	if got := runScript(t, d, machine.Machine, "cat /etc/resolv.conf "+driver.ArtifactsDir+"/*/a; touch /x"); got != want {
		t.Errorf("got %q", got)
	}
	remove(t, d)
}

func TestContainer_RefusesSettingsThatCannotApply(t *testing.T) {
	h := newHost(t)
	d := h.openWithSettings(t)
	image := h.containerSpec(t, "a")
	image.Command, image.Idle = []string{"sh", "-c", "sleep 600"}, false
	noError(t, os.Symlink("/dev/full", h.shared()+"/link"))
	for want, c := range map[string]struct {
		spec    driver.Spec
		runtime model.Runtime
	}{
		"leave out readOnly, tty":      {h.spec("tree", "sleep 600"), model.Runtime{ReadOnly: new(true), TTY: new(true)}},
		"--allow-host-path /dev/full":  {image, model.Runtime{Devices: []string{"/dev/full"}}},
		"resolves to /dev/full":        {image, model.Runtime{Devices: []string{h.shared() + "/link:/dev/x"}}},
		"is not a device":              {image, model.Runtime{Devices: []string{h.shared() + ":/dev/x"}}},
		"set the sysctl net.missing=1": {image, model.Runtime{Sysctls: []string{"net.missing=1"}}},
		"set the ulimit nofile=-1":     {image, model.Runtime{Ulimits: []string{"nofile=-1"}}},
		`no group "missing"`:           {image, model.Runtime{GroupAdd: []string{"missing"}}},
	} {
		c.spec.Runtime = c.runtime
		m, err := d.Launch(t.Context(), c.spec)
		if err != nil {
			m.Reason = err.Error()
		}
		if !strings.Contains(m.Reason, want) {
			t.Errorf("got %q, want %s", m.Reason, want)
		}
		remove(t, d)
	}
}
