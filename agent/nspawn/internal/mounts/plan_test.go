package mounts_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/model"
)

// node is a state directory with one machine, whose root and volumes are plain directories.
type node struct {
	*testing.T
	machine machine.Machine
	record  machine.Record
}

// newNode runs a script in the root, where $V is the directory of the volumes. Each mount is NAME:PATH[:ro] for a
// volume, or tmpfs:PATH.
func newNode(t *testing.T, script string, all ...string) *node {
	n := &node{T: t, machine: machine.Machine{State: t.TempDir(), Name: "a"}}
	n.record = machine.Record{Root: n.machine.Path("root"), Standalone: true}
	n.record.Spec.Instance = "i-1"
	n.check(os.MkdirAll(n.record.Root, 0o755))
	for _, text := range all {
		n.add(text)
	}
	n.shell(script)
	return n
}

func (n *node) add(mount string) {
	mount, isReadOnly := strings.CutSuffix(mount, ":ro")
	name, at, _ := strings.Cut(mount, ":")
	if name == "tmpfs" {
		n.record.Spec.Runtime.Tmpfs = append(n.record.Spec.Runtime.Tmpfs, at)
		return
	}
	volumes := filepath.Join(n.machine.State, "volumes")
	n.check(os.MkdirAll(filepath.Join(volumes, name), 0o755))
	volume := model.VolumeMount{Name: name, Path: at}
	if name == "host" {
		volume = model.VolumeMount{HostPath: filepath.Join(volumes, name), Path: at}
	}
	n.record.Spec.Volumes = append(n.record.Spec.Volumes, volume)
	n.record.Binds = append(n.record.Binds, machine.Bind{Root: volumes, Rel: name, At: at, ReadOnly: isReadOnly})
}

func (n *node) check(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *node) shell(script string) string {
	n.Helper()
	cmd := exec.CommandContext(n.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = n.record.Root, append(os.Environ(), "V="+n.machine.State+"/volumes")
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func (n *node) resolve() (*mounts.Plan, error) {
	if _, err := mounts.SecureRoot(machine.Rootfs(n.record.Root), n.record); err != nil {
		return nil, err
	}
	return mounts.Resolve(n.machine, n.record, func(index int) string {
		return filepath.Join(n.record.Binds[index].Root, n.record.Binds[index].Rel)
	})
}

// outcome returns the targets and the codes of the problems, or else the error.
func (n *node) outcome() string {
	plan, err := n.resolve()
	if err != nil {
		return err.Error()
	}
	var words []string
	for _, m := range plan.Mounts() {
		words = append(words, m.Volume+":"+m.Target)
	}
	for _, problem := range plan.Problems {
		words = append(words, problem.Code)
	}
	return strings.Join(words, " ")
}

func (n *node) want(outcome string) {
	n.Helper()
	if got := n.outcome(); got != outcome {
		n.Errorf("got %q, want %q", got, outcome)
	}
}

func TestResolve_FindsTargets(t *testing.T) {
	for name, c := range map[string]struct{ script, mounts, want string }{
		"a link into a later mount": {"ln -s /www app", "a:/app/up b:/www", "b:/www a:/www/up"},
		"a link in a volume":        {"ln -s /mnt $V/b/up", "a:/www/up/x b:/www", "a:/mnt/x b:/www"},
		"a link under a volume":     {"mkdir www; ln -s /mnt www/up; ln -s www app", "a:/app/up b:/www", "b:/www a:/www/up"},
		"a file under a volume":     {"mkdir www; : >www/up; ln -s www app", "a:/app/up b:/www", "b:/www a:/www/up"},
		"a link under a tmpfs":      {"mkdir www; ln -s /mnt www/up", "a:/www/up tmpfs:/www", ":/www a:/www/up"},
		"a link under /run":         {"mkdir run; ln -s /proc run/x", "a:/run/x", "a:/run/x"},
		"a link to its own parent":  {"mkdir www; ln -s . www/now", "a:/www/now", "a:/www"},
		"a missing /lib":            {"mkdir -p usr/lib", "a:/lib/x", "a:/usr/lib/x"},
		"a tmpfs at /run":           {"ln -s run var", "tmpfs:/var a:/var/x", "a:/run/x"},
		"a tmpfs below /dev":        {"ln -s /dev/shm shm", "tmpfs:/shm tmpfs:/dev/x", ":/dev/x"},
		"one target for two":        {"ln -s b a", "a:/a b:/b", "b:/b MOUNT_HIDDEN"},
		"one volume twice":          {"ln -s b a", "a:/a a:/b", "a:/b"},
	} {
		t.Run(name, func(t *testing.T) { newNode(t, c.script, strings.Fields(c.mounts)...).want(c.want) })
	}
}

func TestResolve_Refuses(t *testing.T) {
	cases := map[string]struct{ script, mounts, want string }{
		"a loop":             {"ln -s a a", "a:/a", "the volume a cannot be mounted at /a: the path leads nowhere"},
		"a file in a volume": {": >$V/b/x", "a:/b/x/y b:/b", "the volume b has a file on that path"},
		"the root":           {"ln -s .. a", "a:/a", "it would cover /,"},
		"/run":               {"ln -s /run a", "a:/a", "/a, which is /run"},
		"the way to /run":    {"mkdir -p x/y; ln -s x/y var; ln -s var/run run", "tmpfs:/x", "it would cover /x,"},
		"a linked /run/host": {"ln -s var/run run", "a:/var/run/host", "reserved"},
		"a tmpfs at /dev":    {"ln -s dev a", "tmpfs:/a", "reserved"},
		"a link in /dev":     {"true", "tmpfs:/dev/fd/x", "reserved"},
		"a read-only host":   {"true", "host:/a:ro b:/a/new", "is read-only; create new in it on the node"},
		"mounts that chase each other": {
			"mkdir a b; ln -s /b a/link; ln -s /a $V/x/link; ln -s /c $V/y/link", "x:/a/link y:/b/link", "hide each other",
		},
	}
	for target := range strings.FieldsSeq("/proc/1 /sys /dev /dev/shm /run/host /run/muster-init/x /run/muster-tools") {
		c := cases["a loop"]
		c.script, c.mounts, c.want = "ln -s "+target+" $V/b/link", "b:/b a:/b/link", "that is "+target+", which is reserved"
		cases["a link in a volume to "+target] = c
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := newNode(t, c.script, strings.Fields(c.mounts)...).outcome(); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestResolve_ReportsDeclaredVolumesOutsideOfMounts(t *testing.T) {
	for name, c := range map[string]struct{ script, mounts, want string }{
		"a link to the root":    {"ln -s /mnt/data $V/a/data", "a:/app", "a:/app DATA_NOT_KEPT"},
		"a link to a volume":    {"ln -s /mnt/data $V/a/data", "a:/app b:/mnt", "a:/app b:/mnt"},
		"a link to /run":        {"ln -s /run/data $V/a/data", "a:/app", "a:/app"},
		"no link":               {"true", "a:/app", "a:/app"},
		"temporary on purpose":  {"true", "", ""},
		"its own, empty volume": {"mkdir app; ln -s /mnt app/data", "a-app-data:/app/data b:/mnt", "b:/mnt"},
		"its own volume, in use": {
			"mkdir app; ln -s /mnt app/data; : >$V/a-app-data/x", "a-app-data:/app/data b:/mnt",
			"a-app-data:/mnt MOUNT_HIDDEN",
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, c.script, strings.Fields(c.mounts)...)
			n.record.Spec.Hostname, n.record.ImageVolumes = "a", []string{"/app/data"}
			n.want(c.want)
		})
	}
}

// TestAttach_FollowsNoLateLink replaces a directory of a volume by a link, as another machine could.
func TestAttach_FollowsNoLateLink(t *testing.T) {
	for _, swapped := range []string{"x", "x/y"} {
		n := newNode(t, "mkdir -p $V/b/x/y $V/outside", "b:/b", "a:/b/x/y/new")
		plan, err := n.resolve()
		n.check(err)
		n.shell(fmt.Sprintf("rm -r $V/b/%s; ln -s $V/outside $V/b/%[1]s", swapped))
		if err := plan.Attach(); err == nil || !strings.Contains(err.Error(), "a symbolic link has just appeared") {
			t.Errorf("with a link at %s: %v, want a refusal", swapped, err)
		}
		if created := n.shell("ls $V/outside"); created != "" {
			t.Errorf("behind the link at %s is %q", swapped, created)
		}
	}
}
