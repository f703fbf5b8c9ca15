package nspawn_test

import (
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/model"
)

// addContainerNetwork connects a network namespace as Docker's default bridge does.
const addContainerNetwork = `set -e; ip netns add box
ip link add docker0 type veth peer name inner netns box
ip address add 172.17.0.1/24 dev docker0; ip link set docker0 up
ip -n box address add 172.17.0.2/24 dev inner; ip -n box link set inner up; ip -n box route add default via 172.17.0.1`

// lookUpDB returns a script that prints 1 if a name server knows the app db.
func lookUpDB(server string) string {
	return "busybox nslookup -type=a -timeout=2 db.shop.internal " + server + " 2>&1 | grep -c 192.0.2.5; true"
}

// openWithNames returns a driver whose name server knows the app db.
func (h *host) openWithNames(t *testing.T) *nspawn.Driver {
	conf := t.TempDir() + "/resolv.conf"
	noError(t, os.WriteFile(conf, []byte("nameserver 127.0.0.11\n"), 0o644))
	d := nspawn.New(nspawn.Options{
		StateDir:     h.state,
		CgroupPrefix: h.prefix + "group",
		Launcher:     testLauncher(),
		ResolvConf:   conf,
		Names:        true,
	})
	db := &directory.App{ID: "a", Project: "shop", Name: "db", Address: netip.MustParseAddr("192.0.2.5")}
	noError(t, d.ApplyDirectory(t.Context(), "", &directory.Update{Complete: true, Apps: []*directory.App{db}}))
	return d
}

// TestNesting_GivesWhatDockerNeeds compares two systems without Docker. internal/build/v2/nesting.sh runs the real one.
func TestNesting_GivesWhatDockerNeeds(t *testing.T) {
	t.Setenv(userNamespaceVariable, "1")
	h := newHost(t)
	d := h.openWithNames(t)
	root := h.state + "/images/debian"
	noError(t, testhost.BuildRoot(t.Context(), root, "systemd", "dbus", "base-files", "libc-bin", "coreutils", "dash",
		"util-linux", "grep", "iproute2", "nftables", "busybox-static"))
	noError(t, exec.Command("gcc", "-o", root+"/usr/bin/refusals", "testdata/refusals.c").Run())
	boot := func(name string, nesting bool) driver.Spec {
		spec := h.spec(name, "")
		spec.Image, spec.Command, spec.CPUPercent, spec.MemoryMB = "debian", nil, 200, 1024
		spec.Project, spec.Nesting = "shop", nesting
		run(t, d, spec)
		return await(t, d, spec.Machine, booted).Spec
	}
	plain, nesting := boot("plain", false), boot("nesting", true)
	noError(t, d.UpdateResolvers(t.Context()))

	const asUnit, others = "systemd-run -qP -p Delegate=yes ", " add_key=EPERM request_key=EPERM"
	for _, c := range []struct{ script, plain, nesting string }{
		{"refusals", "keyctl=EPERM" + others, "keyctl=ENOSYS" + others},
		{asUnit + "refusals", "keyctl=EPERM" + others, "keyctl=ENOSYS" + others},
		{"cat /proc/1/oom_score_adj /proc/self/oom_score_adj", "500 500", "0 0"},
		{"grep -c 'nesting/sys sysfs ro' /proc/mounts", "0", "1"},
		{"grep -c 192.0.0.11 /etc/resolv.conf", "0", "1"},
		{lookUpDB("127.0.0.11"), "1", "1"},
	} {
		wantOutputs(t, d, plain.Machine, "0", map[string]string{c.script: c.plain})
		wantOutputs(t, d, nesting.Machine, "0", map[string]string{c.script: c.nesting})
	}
	const capabilities = "grep -h CapBnd /proc/1/status /proc/self/status"
	wantOutputs(t, d, nesting.Machine, "0", map[string]string{
		capabilities: strings.Join(strings.Fields(within(t, d, plain.Machine, capabilities)), " "),
		"unshare -mn sh -c 'mount -rt sysfs none /tmp; ls /tmp/class/net | grep -x -e lo -e eth0'": "lo",
		"mkdir /sys/fs/cgroup/docker && stat -fc %T /sys/fs/cgroup/docker":                         "cgroup2fs",
		"mknod /run/whiteout c 0 0 && systemctl is-system-running":                                 "running",
	})
	wantNamesForContainers(t, d, nesting, plain)
	remove(t, d)
}

func wantNamesForContainers(t *testing.T, d *nspawn.Driver, nesting, neighbour driver.Spec) {
	t.Helper()
	for _, change := range []string{addContainerNetwork, "nft flush ruleset"} {
		within(t, d, nesting.Machine, change)
		awaitText(t, "1", func() string { return within(t, d, nesting.Machine, "ip netns exec box "+lookUpDB("192.0.0.11")) })
	}
	address, _, _ := strings.Cut(nesting.Addr, "/")
	within(t, d, neighbour.Machine, "ip route add 192.0.0.11 via "+address+" && busybox ping -c1 "+address)
	wantOutputs(t, d, neighbour.Machine, "0", map[string]string{lookUpDB("192.0.0.11"): "0"})
	if all, err := d.Listeners(t.Context(), nesting.Machine); err != nil || len(all) > 0 {
		t.Errorf("its programs listen on %v, %v", all, err)
	}
}

func TestNesting_OfARootThatDoesNotBoot(t *testing.T) {
	t.Setenv(userNamespaceVariable, "1")
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "sleep 600")
	spec.Nesting, spec.Root = true, &model.InstanceRoot{Volume: "a.root", Fill: true, New: true}
	noError(t, os.MkdirAll(h.state+"/volumes/a.root", 0o755))
	noError(t, d.FillRoot(t.Context(), spec))
	if _, err := d.Launch(t.Context(), spec); model.CodeOf(err) != model.Invalid {
		t.Errorf("the first start: %v, want INVALID", err)
	}
	rescued, later := spec, spec
	rescued.Rescue = true
	later.Root = &model.InstanceRoot{Volume: "a.root"}
	for _, spec := range []driver.Spec{rescued, later} {
		run(t, d, spec)
		wantOutputs(t, d, spec.Machine, "0", map[string]string{"cat /proc/1/oom_score_adj": "500"})
		remove(t, d)
	}
	noError(t, d.RemoveVolume(t.Context(), "a.root"))
}
