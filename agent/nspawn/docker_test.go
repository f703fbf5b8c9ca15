package nspawn_test

import (
	"cmp"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// knownDifferences maps a text of each row in the manual's table to the facts of the probe that may differ.
func knownDifferences() map[string]*regexp.Regexp {
	rows := map[string]*regexp.Regexp{}
	for text, facts := range map[string]string{
		"Process 1 is":        "process 1|log of process 1",
		"`/run` is in memory": "mount /run|entry /run/(host|muster-init)",
		"`/dev/shm` allows":   "(mount|size) /dev/shm",
		"4,096 processes":     "limit pids",
		"The OOM score":       "oom score",
		"`mknod`":             "call mknod",
		"Packet sockets":      "socket packet",
		"`io_uring`":          "call (io_uring_setup|kcmp|mbind|get_mempolicy|chroot)",
		"`/usr`, `/var`":      "entry /(usr|var|root|dev/(char|net|fuse|console))|hidden /proc/kallsyms",
		"`/etc/hosts`":        "line /etc/hosts ff02::.*",
		"On cgroup v1":        "mount /sys/fs/cgroup",
	} {
		rows[text] = regexp.MustCompile("^(" + facts + ")$")
	}
	if testsUserNamespace() {
		rows["With a user namespace"] = regexp.MustCompile("^(hidden /sys/firmware|sysctl .*/ping_group_range)$")
	}
	return rows
}

// comparison is a setting, as muster takes it and as Docker passes it to runc.
type comparison struct {
	changes string // the fact that it changes, which has to be equal even if its default differs
	runtime model.Runtime
	user    string
	added   []string
	docker  func(b *bundle)
}

func processComparisons() map[string]comparison {
	asUser := func(b *bundle) { b.Process.User.UID = 1000 }
	return map[string]comparison{
		"user":         {changes: "Uid:", user: "1000", docker: asUser},
		"init":         {changes: "process 1", runtime: model.Runtime{Init: new(false)}, user: "1000", docker: asUser},
		"init as root": {changes: "process 1", runtime: model.Runtime{Init: new(false)}, docker: func(*bundle) {}},
		"cap-drop": {
			changes: "CapBnd:", runtime: model.Runtime{CapDrop: []string{"ALL"}}, added: []string{"CHOWN"},
			docker: func(b *bundle) { b.setCapabilities("CHOWN") },
		},
		"cap-drop as a user": {
			changes: "CapBnd:", runtime: model.Runtime{CapDrop: []string{"ALL"}}, user: "1000",
			docker: func(b *bundle) { asUser(b); b.setCapabilities("") },
		},
		"no-new-privileges": {
			changes: "NoNewPrivs:", runtime: model.Runtime{NoNewPrivileges: new(true)},
			docker: func(b *bundle) { b.Process.NoNewPrivileges = true },
		},
		"pids-limit": {
			changes: "limit pids", runtime: model.Runtime{PidsLimit: new(20)},
			docker: func(b *bundle) { b.Linux.Resources.Pids = &specs.LinuxPids{Limit: new(int64(20))} },
		},
		"ulimit": {
			changes: "ulimit nofile", runtime: model.Runtime{Ulimits: []string{"nofile=100:200", "stack=1048576"}},
			docker: func(b *bundle) {
				b.Process.Rlimits = []specs.POSIXRlimit{
					{Type: "RLIMIT_NOFILE", Soft: 100, Hard: 200}, {Type: "RLIMIT_STACK", Soft: 1 << 20, Hard: 1 << 20},
				}
			},
		},
		"group-add": {
			changes: "Groups:", runtime: model.Runtime{GroupAdd: []string{"video", "7"}},
			docker: func(b *bundle) { b.Process.User.AdditionalGids = []uint32{0, 44, 7} },
		},
		"tty": {changes: "terminal", runtime: model.Runtime{TTY: new(true)}, user: "1000", docker: func(b *bundle) {
			asUser(b)
			b.Process.Terminal = true
			b.Process.Env = append(b.Process.Env, "TERM=xterm")
		}},
	}
}

func instanceComparisons() map[string]comparison {
	return map[string]comparison{
		"read-only": {changes: "mount /", runtime: model.Runtime{ReadOnly: new(true)}, docker: func(b *bundle) { b.Root.Readonly = true }},
		"sysctl": {
			changes: "sysctl /proc/sys/kernel/shmmni",
			runtime: model.Runtime{Sysctls: []string{"net.core.somaxconn=77", "kernel.shmmni=88"}},
			docker: func(b *bundle) {
				maps.Copy(b.Linux.Sysctl, map[string]string{"net.core.somaxconn": "77", "kernel.shmmni": "88"})
			},
		},
		"shm-size": {
			changes: "size /dev/shm", runtime: model.Runtime{ShmSizeMB: new(100)},
			docker: func(b *bundle) { b.mount("tmpfs", "/dev/shm", "nosuid,noexec,nodev,mode=1777,size=100m") },
		},
		"tmpfs": {
			changes: "size /scratch",
			runtime: model.Runtime{Tmpfs: []string{"/tmp", "/scratch:exec,size=1m,mode=750,uid=5", "/run:uid=6,size=9m"}},
			docker: func(b *bundle) {
				b.mount("tmpfs", "/tmp", "nosuid,noexec,nodev")
				b.mount("tmpfs", "/scratch", "nosuid,nodev,size=1m,mode=750,uid=5")
				b.mount("tmpfs", "/run", "nosuid,noexec,nodev,uid=6,size=9m")
			},
		},
		"hostname": {
			changes: "hostname", runtime: model.Runtime{Hostname: new("Mail.example")},
			docker: func(b *bundle) { b.Hostname = "Mail.example" },
		},
		"add-host": {
			changes: "line /etc/hosts 10.213.7.1 node",
			runtime: model.Runtime{ExtraHosts: []string{"db=[2001:db8::1]", "node:host-gateway"}},
			docker:  func(b *bundle) { b.hosts += "2001:db8::1 db\n10.213.7.1 node\n" },
		},
		"dns": {
			changes: "line /etc/resolv.conf nameserver 192.0.2.9",
			runtime: model.Runtime{DNS: []string{"192.0.2.8", "192.0.2.9"}, DNSOptions: []string{"ndots:2"}},
			docker: func(b *bundle) {
				b.resolver = "nameserver 192.0.2.8\nnameserver 192.0.2.9\nsearch node.example\noptions ndots:2\n"
			},
		},
		"dns-search": {
			changes: "line /etc/resolv.conf search app.example", runtime: model.Runtime{DNSSearch: []string{"app.example"}},
			docker: func(b *bundle) { b.resolver = "nameserver 192.0.2.1\nsearch app.example\n" },
		},
		"device": {
			changes: "file /dev/given", runtime: model.Runtime{Devices: []string{"/dev/zero:/dev/given:rwm"}},
			docker: func(b *bundle) {
				b.Linux.Devices = []specs.LinuxDevice{{Path: "/dev/given", Type: "c", Major: 1, Minor: 5, FileMode: new(os.FileMode(0o666))}}
			},
		},
	}
}

func parseFacts(output string) map[string]string {
	facts := map[string]string{}
	for line := range strings.Lines(output) {
		name, value, _ := strings.Cut(line, "=")
		facts[name] = strings.TrimSpace(value)
	}
	return facts
}

func probeLayer(t *testing.T) []byte {
	path := filepath.Join(t.TempDir(), "probe")
	if out, err := exec.Command("gcc", "-static", "-o", path, "testdata/surroundings.c").CombinedOutput(); err != nil {
		t.Fatalf("gcc: %v: %s", err, out)
	}
	program, err := os.ReadFile(path)
	noError(t, err)
	tmp := ocitest.Dir("tmp")
	tmp.Mode = 0o1777
	return ocitest.Layer(t, ocitest.File("probe", string(program)), ocitest.File("etc/group", "video:x:44:\n"), tmp, ocitest.Dir("run"))
}

// TestDocker_ShowsTheSame runs one program from one image with runc, set up as Docker does, and as a service.
func TestDocker_ShowsTheSame(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "runc", "gcc")
	h := newHost(t)
	d, layer := h.openWithSettings(t), probeLayer(t)
	machine := h.containerSpec(t, "a", layer)
	known := slices.Collect(maps.Values(knownDifferences()))
	compare := func(t *testing.T, c comparison) map[string]string {
		b := dockerBundle(t)
		c.docker(b)
		address, _, _ := strings.Cut(machine.Addr, "/")
		want := parseFacts(b.runWithRunc(t, h.prefix+"runc", address, h.busyboxLayer(t), layer))
		machine.Runtime, machine.Capabilities = inTestedMode(c.runtime), c.added
		defer remove(t, d)
		run(t, d, machine)
		spec := processSpec(machine.Machine, "")
		spec.Command, spec.User = []string{"/probe"}, cmp.Or(c.user, "0")
		got := parseFacts(startAndAwait(t, d, spec, "end=yes"))
		all := maps.Clone(want)
		maps.Copy(all, got)
		for _, fact := range slices.Sorted(maps.Keys(all)) {
			isKnown := slices.ContainsFunc(known, func(row *regexp.Regexp) bool { return row.MatchString(fact) })
			if got[fact] != want[fact] && (!isKnown || c.changes != "" && strings.HasSuffix(fact, c.changes)) {
				t.Errorf("%s: %q, with runc %q", fact, got[fact], want[fact])
			}
		}
		return got
	}
	defaults := compare(t, comparison{docker: func(*bundle) {}})
	cases := processComparisons()
	maps.Copy(cases, instanceComparisons())
	if testsUserNamespace() {
		delete(cases, "device") // it is refused
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := compare(t, c); got[c.changes] == defaults[c.changes] {
				t.Errorf("%s is %q without the setting too", c.changes, got[c.changes])
			}
		})
	}
	manual, err := os.ReadFile("../../docs/reference/docker.md")
	noError(t, err)
	for text := range knownDifferences() {
		if !strings.Contains(string(manual), "| "+text) {
			t.Errorf("docs/reference/docker.md has no row that begins with %q", text)
		}
	}
}
