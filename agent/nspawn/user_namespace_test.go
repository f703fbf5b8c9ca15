package nspawn_test

import (
	"archive/tar"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// userNamespaceVariable gives the machines of any test a user namespace.
const userNamespaceVariable = "MUSTER_TEST_USER_NAMESPACE"

func testsUserNamespace() bool { return os.Getenv(userNamespaceVariable) != "" }

func inTestedMode(settings model.Runtime) model.Runtime {
	if testsUserNamespace() {
		settings.UserNamespace = new(true)
	}
	return settings
}

func TestUserNamespace_SameTests(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "runc", "gcc")
	t.Setenv(userNamespaceVariable, "1")
	t.Run("conformance", TestDriver_Conforms)
	t.Run("runc", TestDocker_ShowsTheSame)
	t.Run("links", TestLinks_StayInTheRoot)
	t.Run("boot", TestPayload_BootsSystemd)
	t.Run("system image", TestPayload_OfASystemImage)
	t.Run("broken image", TestPayload_BrokenImage)
	t.Run("timeout", TestPayload_StartTimeout)
	t.Run("layers", TestContainer_HasTheFilesOfItsLayers)
	t.Run("s6-overlay", TestContainer_S6OverlayIsProcessOne)
	t.Run("read-only", TestContainer_ReadOnlyRootGetsArtifactsAndNameServers)
}

// idsOnNode returns the lowest user or group id of each process in a machine, by its name.
func idsOnNode(t *testing.T, leader int) map[string]int {
	t.Helper()
	inside, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", leader))
	noError(t, err)
	lowest := map[string]int{}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		if namespace, _ := os.Readlink(dir + "/ns/pid"); namespace != inside {
			continue
		}
		status, _ := os.ReadFile(dir + "/status")
		facts := parseFacts(strings.ReplaceAll(string(status), ":", "="))
		for text := range strings.FieldsSeq(facts["Uid"] + " " + facts["Gid"] + " " + facts["Groups"]) {
			id, _ := strconv.Atoi(text)
			if before, seen := lowest[facts["Name"]]; !seen || id < before {
				lowest[facts["Name"]] = id
			}
		}
	}
	return lowest
}

type writerFunc func(p []byte) (int, error)

func (w writerFunc) Write(p []byte) (int, error) { return w(p) }

// wantNoRootOfNode reads the ids of all processes while a service and a command run as root. A check is such a command.
func wantNoRootOfNode(t *testing.T, d *nspawn.Driver, m driver.Status) {
	t.Helper()
	service := processSpec(m.Spec.Machine, "printf service >/proc/self/comm; echo ready >/dev/stdout; sleep 600; true")
	service.User = "0"
	startAndAwait(t, d, service, "ready")
	for _, window := range []*driver.Window{nil, {Rows: 24, Columns: 80}} {
		command := shell(m.Spec.Machine, "printf command >/proc/self/comm; printf . >/dev/stdout; read line")
		command.User, command.Window = "0", window
		input, answer, err := os.Pipe()
		noError(t, err)
		var ids map[string]int
		look := writerFunc(func(p []byte) (int, error) {
			if ids == nil {
				ids = idsOnNode(t, m.PID)
				fmt.Fprintln(answer)
				noError(t, answer.Close())
			}
			return len(p), nil
		})
		_, err = d.Exec(t.Context(), command, driver.Streams{Stdin: input, Stdout: look, Stderr: look})
		noError(t, err)
		if ids["service"] != int(userns.Base) || ids["command"] != int(userns.Base) {
			t.Errorf("the ids on the node are %v", ids)
		}
		for name, id := range ids {
			if id < int(userns.Base) {
				t.Errorf("%s has the id %d on the node", name, id)
			}
		}
	}
}

// wantUnshiftedOwners searches the disks and volumes.
func (h *host) wantUnshiftedOwners(t *testing.T) {
	t.Helper()
	noError(t, filepath.Walk(h.state, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return nil
		}
		if owner := info.Sys().(*syscall.Stat_t); max(owner.Uid, owner.Gid) >= uint32(userns.Base) {
			t.Errorf("%s belongs to %d:%d", path, owner.Uid, owner.Gid)
		}
		return nil
	}))
}

func wantOutputs(t *testing.T, d *nspawn.Driver, machine, user string, outputs map[string]string) {
	t.Helper()
	for script, want := range outputs {
		var out strings.Builder
		command := shell(machine, "exec 2>&1\n"+script)
		command.User, command.Setuid = user, true
		exit, err := d.Exec(t.Context(), command, driver.Streams{Stdout: &out})
		if got := strings.Join(strings.Fields(out.String()), " "); got != want {
			t.Errorf("%s: got %q, want %q; %+v, %v", script, got, want, exit, err)
		}
	}
}

// capableLayer has a grep with the file capability cap_net_bind_service=ep.
func (h *host) capableLayer(t *testing.T) []byte {
	program, err := os.ReadFile(filepath.Join(h.state, "images/minimal/bin/busybox"))
	noError(t, err)
	grep := ocitest.File("capable/grep", string(program))
	grep.Format = tar.FormatPAX
	grep.PAXRecords = map[string]string{
		"SCHILY.xattr.security.capability": "\x01\x00\x00\x02\x00\x04" + strings.Repeat("\x00", 14),
	}
	return ocitest.Layer(t, grep, ocitest.Symlink("link", "/data"))
}

func TestUserNamespace_TurnsOnAndOffWithItsData(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.containerSpec(t, "a", h.capableLayer(t))
	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
	run(t, d, spec)
	within(t, d, spec.Machine, "echo off >/data/rows; chown 200000:7 /data/rows; chmod 600 /data/rows")
	remove(t, d)

	on := spec
	on.Volumes = append(on.Volumes, model.VolumeMount{Name: "more", Path: "/link/a/b"},
		model.VolumeMount{HostPath: "/etc/localtime", Path: "/zone/localtime", ReadOnly: true})
	on.Runtime = model.Runtime{
		UserNamespace: new(true),
		Tmpfs:         []string{"/data/c/d:uid=33"},
		Secrets:       []model.SecretMount{{ID: "key", Path: "/run/secrets/key", UID: new(200000)}},
	}
	d.SetSecrets(on.Machine, map[string][]byte{"key": []byte("hidden")})
	wantNoRootOfNode(t, d, run(t, d, on))
	wantOutputs(t, d, on.Machine, "200000", map[string]string{
		"echo on >>/data/rows; cat /run/secrets/key >/dev/stdout":          "hidden",
		"stat -c %u /run/secrets/key /run/secrets /data/a /data/c/d /zone": "200000 0 0 33 0",
		"/capable/grep CapEff /proc/self/status":                           "CapEff: 0000000000000400",
		"httpd -p 80 && netstat -ltn | grep -c :80":                        "1",
	})
	within(t, d, on.Machine, "touch /data/new /new && ping -c 1 "+on.Gateway)
	h.wantUnshiftedOwners(t)
	remove(t, d)

	run(t, d, spec)
	wantOutputs(t, d, spec.Machine, "0", map[string]string{
		"cd /data; cat rows; stat -c %u:%g rows new a/b": "off on 200000:7 0:0 0:0",
	})
	remove(t, d)
	noError(t, d.RemoveVolume(t.Context(), "data"))
	noError(t, d.RemoveVolume(t.Context(), "more"))
}

func TestUserNamespace_RefusesWhatCannotWork(t *testing.T) {
	t.Setenv(userNamespaceVariable, "1")
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "sleep 600")
	spec.Volumes = []model.VolumeMount{{HostPath: h.shared(), Path: "/host"}}
	if _, err := d.Launch(t.Context(), spec); model.CodeOf(err) != model.Invalid {
		t.Errorf("with a host path: %v", err)
	}
	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
	command := shell(run(t, d, spec).Spec.Machine, "true")
	command.User = "2000000000"
	if exit, err := d.Exec(t.Context(), command, driver.Streams{}); !strings.Contains(exit.Failure, "has no id") {
		t.Errorf("as a user outside of the range: %+v, %v", exit, err)
	}
	remove(t, d)

	volume := h.state + "/volumes/data"
	noError(t, syscall.Mount("ramfs", volume, "ramfs", 0, ""))
	if m, err := d.Launch(t.Context(), spec); !strings.Contains(m.Reason, "/data: its file system has no idmapped") {
		t.Errorf("with a volume that cannot be mapped: %+v, %v", m, err)
	}
	if err := nspawn.New(nspawn.Options{StateDir: volume}).CheckUserNamespaces(); model.CodeOf(err) != model.Unavailable {
		t.Errorf("with such a state directory: %v", err)
	}
	remove(t, d)
	noError(t, syscall.Unmount(volume, 0))
	noError(t, d.RemoveVolume(t.Context(), "data"))
}

func TestUserNamespace_OfABootedSystem(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "runc", "gcc")
	t.Setenv(userNamespaceVariable, "1")
	h := newHost(t)
	d := h.open()
	noError(t, testhost.BuildRoot(t.Context(), h.state+"/images/debian",
		"systemd", "dbus", "base-files", "libc-bin", "coreutils", "bash", "dash", "util-linux"))
	spec := h.spec("a", "")
	spec.Image, spec.Command, spec.CPUPercent, spec.MemoryMB = "debian", nil, 200, 1024
	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/srv/new/data"}}
	run(t, d, spec)
	wantNoRootOfNode(t, d, await(t, d, spec.Machine, booted))
	within(t, d, spec.Machine, "install -m 4755 /usr/bin/id /srv/new/data/id")
	wantOutputs(t, d, spec.Machine, "1000:7", map[string]string{
		"id -u; id -G; /srv/new/data/id -u >/dev/stdout":   "1000 7 0",
		"ls /proc/$$/fd; umask; cat /proc/1/oom_score_adj": "0 1 2 0022 500",
		"systemctl is-system-running; ls /sys/class/net":   "running eth0 lo",
	})
	for program, want := range map[string]int{"/missing": 127, "/etc/passwd": 126, "false": 1} {
		command := driver.ExecSpec{Machine: spec.Machine, Command: []string{program}}
		if exit, err := d.Exec(t.Context(), command, driver.Streams{}); err != nil || exit.Code != want {
			t.Errorf("%s: %+v, %v", program, exit, err)
		}
	}
	h.wantUnshiftedOwners(t)
	remove(t, d)
	noError(t, d.RemoveVolume(t.Context(), "data"))
}
