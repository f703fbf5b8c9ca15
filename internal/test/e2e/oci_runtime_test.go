package e2e_test

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/model"
)

func TestOCI_Runtime(t *testing.T) {
	h := newRegistrySite(t)
	h.run("layers hide and delete files", h.whiteouts)
	h.run("flags override the configuration", h.overrides)
	h.run("process 1 reaps, forwards signals and outlives its supervisors", h.processOne)
	h.run("habits of containers work", h.habits)
	h.run("settings reach the program, and why shows a kill", h.settings)
	h.run("root cannot reach the node or another instance", h.confined)
	h.run("an image that boots keeps its capabilities", h.boots)
	h.run("the agent drops capabilities for all", h.dropped)
}

func (h *registrySite) whiteouts(t *testing.T) {
	file := ocitest.File
	twice := ocitest.Layer(t, file("t/twice", "upper"))
	h.push("layered", h.shell(
		ocitest.Layer(t, file("t/deleted", ""), file("t/kept", ""), file("t/dir/old", ""), file("t/opaque/old", ""),
			file("t/again/old", ""), file("t/becomes-file/old", "")),
		twice,
		ocitest.Layer(t, file("t/.wh.deleted", ""), file("t/.wh.dir", ""), file("t/twice", "lower"),
			file("t/opaque/before", ""), file("t/opaque/.wh..wh..opq", ""), file("t/opaque/.wh.old", ""),
			file("t/again/new", ""), file("t/.wh.again", ""), file("t/becomes-file", "")),
		ocitest.Layer(t),
		twice,
	))
	i := h.start("layered")
	const want = "t t/again t/again/new t/becomes-file t/kept t/opaque t/opaque/before t/twice upper"
	if got := strings.Join(strings.Fields(h.sh(i.ID, "find t | sort; cat t/twice")), " "); got != want {
		t.Errorf("it has\n%s, want\n%s", got, want)
	}
	h.end(i.ID)
}

func (h *registrySite) overrides(t *testing.T) {
	script := "#!/bin/sh\necho \"$0 $*|$(id)|$PWD|$GREETING|$HOME\"\nexec sleep 1000000\n"
	image := h.shell(ocitest.Layer(t, ocitest.File("opt/bin/first", script), ocitest.File("opt/bin/second", script),
		ocitest.File("etc/passwd", "app:x:1000:1000::/srv/app:/bin/sh\n"),
		ocitest.File("etc/group", "app:x:1000:\nstaff:x:50:app\n")))
	image.Config = map[string]any{
		"Entrypoint": []string{"first"}, "Cmd": []string{"default"}, "User": "app", "WorkingDir": "/made/new",
		"Env": []string{"PATH=/opt/bin:/bin", "GREETING=image"}, "ExposedPorts": map[string]any{"81/tcp": nil},
		"Healthcheck": map[string]any{"Test": []string{"CMD-SHELL", "test $GREETING = image"}, "Interval": 1e9, "Retries": 1},
	}
	h.push("configured", image)
	const app = "|uid=1000(app) gid=1000(app) groups=50(staff),1000(app)|/made/new|"
	for want, args := range map[string][]string{
		"first default" + app + "image|/srv/app": nil,
		"first mine" + app + "flag":              {"--env", "GREETING=flag", "--", "mine"},
		"second " + app:                          {"--entrypoint", "second"},
		"second x" + app:                         {"--entrypoint", "", "--", "second", "x"},
	} {
		i, s := h.start("configured", args...), h.deploy("app", "configured", append([]string{"--skip-image-check"}, args...)...)
		says(t, h.logs(i.ID, "uid="), want)
		says(t, h.logs(s.ID, "uid="), want)
		if out := h.muster("logs", s.InstanceID); out != "" {
			t.Errorf("the instance of a service ran something: %s", out)
		}
		h.end(i.ID)
		h.remove(s)
	}
	s := h.deploy("app", "configured", "--user", "7:8", "--dir", "/opt", "--port", "82")
	says(t, h.logs(s.ID, "uid="), "uid=7 gid=8 groups=8|/opt|")
	h.sh(s.ID, "httpd -p 80 && echo x >/dev/stdout && touch /tmp/x") // as a user
	h.remove(s)
	s = h.service("deploy", "ill", "--type", "NANO", "--image", "configured", "--env", "GREETING=flag")
	h.until("the image's check fails", func() bool { return strings.Contains(h.muster("why", s.ID), "CRITICAL") })
	h.remove(s)
	h.refused([]string{"instance", "launch", "--type", "NANO", "--image", "configured", "--wait", "--entrypoint", "third"},
		`no program "third"`)
	h.terminateAll()
}

func (h *registrySite) processOne(t *testing.T) {
	h.push("shell", h.shell())
	const traps = "trap 'echo got HUP' HUP; trap 'echo got TERM; exit 3' TERM; echo up; while :; do sleep 1 & wait; done"
	i := h.start("shell", "--", "sh", "-c", "(sleep 0 &); "+traps)
	s := h.service("deploy", "beside", "--instance", i.ID, "--wait", "--", "sh", "-c", "while :; do echo tick; sleep 1; done")
	h.logs(i.ID, "up")
	h.until("no zombie is left", func() bool { return !strings.Contains(h.sh(i.ID, "ps -o stat"), "Z") })
	if parents := h.sh(i.ID, "echo $PPID"); parents != "1" {
		t.Errorf("the parent of a command is %s", parents)
	}
	check(t, syscall.Kill(*i.PID, syscall.SIGHUP))
	h.logs(i.ID, "got HUP")
	says(t, h.muster("exec", i.ID, "--tools", "--tty", "--", "tty"), "/dev/pts/")
	if _, err := h.try("exec", i.ID, "--", "sh", "-c", "exit 42"); err == nil || !strings.Contains(err.Error(), "status 42") {
		t.Errorf("exit 42: %v", err)
	}

	killProcess(h.agent)
	for _, record := range append(h.stored("agent/machines/*/state.json"), h.stored("agent/processes/machines/*/state.json")...) {
		var pid int
		text, err := os.ReadFile(record)
		check(t, err)
		_, err = fmt.Sscanf(string(text), `{"supervisor":{"pid":%d`, &pid)
		check(t, err)
		check(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	h.startAgent()
	h.until("commands run again", func() bool { _, err := h.try("exec", i.ID, "--", "id"); return err == nil })
	ticks := strings.Count(h.muster("logs", s.ID), "tick")
	h.until("the service still logs", func() bool { return strings.Count(h.muster("logs", s.ID), "tick") > ticks })
	if now := h.show(i.ID); *now.PID != *i.PID {
		t.Errorf("it was restarted: %+v", now)
	}
	h.muster("instance", "stop", i.ID, "--wait")
	says(t, h.show(i.ID).Output, "got TERM")
	h.end(i.ID)

	for want, script := range map[string]string{"exited with status 7": "exit 7", "killed by signal 9": "kill -9 $$"} {
		i = h.begun("--type", "NANO", "--image", "shell", "--", "sh", "-c", "echo last words; "+script)
		i = h.awaitStatus(i.ID, model.Failed)
		says(t, i.StatusReason+i.Output, want, "last words")
		h.end(i.ID)
	}
}

func (h *registrySite) habits(t *testing.T) {
	run := ocitest.Dir("run")
	run.Uid, run.Mode = 1000, 0o775
	script := "#!/bin/sh\necho $$ >/var/run/pid && echo \"$PWD|$PORT|$(tr '\\0' ' ' </proc/$$/environ)\"\nexec sleep 1000000\n"
	image := h.shell(ocitest.Layer(t, run, ocitest.Symlink("var/run", "/run"), ocitest.File("etc/machine-id", "\n"),
		ocitest.File("data/tools/app", script), ocitest.Symlink("bin/tr", "busybox")))
	image.Config = map[string]any{
		"Cmd": []string{"app"}, "User": "1000", "WorkingDir": "/data/work", "Env": []string{"PATH=../tools:/bin", "PORT=3000"},
		"ExposedPorts": map[string]any{"80/tcp": nil}, "Volumes": map[string]any{"/data": nil, "/var/run": nil},
	}
	h.push("habits", image)
	s := h.deploy("habits", "habits", "--env", "discovery.type=single-node")
	says(t, h.logs(s.ID, "|"), "/data/work|3000|", "discovery.type=single-node")
	h.sh(s.InstanceID, "echo a job of cron >/proc/1/fd/1")
	h.logs(s.ID, "a job of cron")
	h.sh(s.InstanceID, "kill 1")
	h.until("it was restarted", func() bool { return strings.Count(h.muster("logs", s.ID), "|3000|") == 2 })
	h.remove(s)
	h.refused([]string{"instance", "launch", "--type", "NANO", "--image", "habits", "--wait", "--volume", "v:/var/run"},
		"which is /run")
	h.push("shell", h.shell())
	i := h.start("shell", "--capability", "SYS_ADMIN", "--", "busybox", "unshare", "-pf", "--mount-proc", "sh", "-c", "echo I am $$; sleep 9")
	h.logs(i.ID, "I am 1\n")
	s = h.deploy("greedy", "shell", "--memory", "32M")
	says(t, h.sh(s.InstanceID, "dd if=/dev/zero of=/dev/shm/x bs=1M count=64 2>&1; true"), "No space left")
	_, _ = h.try("exec", s.InstanceID, "--tools", "--", "sh", "-c", // small processes, until the memory is full
		"for i in $(seq 40); do dd if=/dev/zero bs=900k count=2 2>/dev/null | sleep 2 & done; wait")
	says(t, h.sh(s.InstanceID, "cat /proc/1/comm"), "muster-init")
	h.terminateAll()
}

func (h *registrySite) settings(t *testing.T) {
	h.push("shell", h.shell())
	s := h.deploy("set", "shell", "--init=false", "--read-only", "--tmpfs", "/tmp:size=1m,exec", "--hostname", "mail",
		"--ulimit", "nofile=77", "--stop-grace", "1s", "--drain-for", "0s",
		"--", "sh", "-c", `echo >/x; echo >/tmp/x && echo "$$ $HOSTNAME $(ulimit -n)."; exec sleep 1000000`)
	says(t, h.logs(s.ID, "1 mail 77."), "Read-only")
	h.muster("service", "stop", s.ID, "--wait") // as process 1, sleep ignores the signal
	says(t, h.muster("why", s.ID), "it was killed, because it had not ended 1s after its stop signal")
	h.remove(s)
	h.muster("deploy", "deaf", "--image", "shell", "--init=false", "--stop-grace", "1s", "--stable-for", "1s", "--drain-for", "0s", "--wait")
	h.muster("app", "stop", "deaf", "--wait")
	says(t, h.muster("why", "deaf"), "was stopped, it was killed")
	h.refused([]string{"service", "deploy", "set", "--type", "NANO", "--image", "shell", "--device", "/dev/zero"}, "/dev/zero")
}

func deviceOf(t *testing.T, path string) string {
	var info syscall.Stat_t
	check(t, syscall.Stat(path, &info))
	return fmt.Sprint(info.Dev)
}

// confined makes each attempt in an instance, where it must fail, and in a control without that protection.
func (h *registrySite) confined(t *testing.T) {
	probe := filepath.Join(t.TempDir(), "probe")
	compileProbe(t, probe, "gcc", "-static")
	program, err := os.ReadFile(probe)
	check(t, err)
	disk := ocitest.Entry{Header: tar.Header{Name: "disk", Typeflag: tar.TypeBlock, Devmajor: 7}}
	h.push("intruder", h.shell(ocitest.Layer(t, ocitest.File("probe", string(program)), disk)))
	tree := h.version("1")
	command(t, "cp", probe, tree)
	h.muster("image", "import", "tree", tree)
	victim := h.start("intruder", "--volume", "private:/private")
	h.sh(victim.ID, "echo secret >/private/file")
	intruder := h.start("intruder", "--volume", "own:/own")
	admin, raw := h.start("intruder", "--capability", "sys_admin"), h.start("intruder", "--capability", "CAP_NET_RAW")
	// The control on the node is in a mount namespace, with /dev/shm as the instances' /dev: devices work there.
	onNode := func(args ...string) error {
		script := `mount -t tmpfs none /dev/shm && exec "$@"`
		return h.inside(append([]string{"unshare", "--mount", "sh", "-c", script, "-", probe}, args...)...).Run()
	}
	in := func(i shown) func(...string) error {
		return func(args ...string) error {
			_, err := h.try(append([]string{"exec", i.ID, "--", "/probe"}, args...)...)
			return err
		}
	}
	key, file := h.dir+"/server/admin.key", h.dir+"/agent/volumes/private/file"
	for _, a := range []struct {
		attempt string
		control func(...string) error
	}{
		{"read " + key, onNode},
		{"read /own/../../../../../../.." + key, nil},
		{"write " + file, onNode},
		{"chroot " + key, onNode},
		{fmt.Sprintf("read /proc/%d/root/private/file", *victim.PID), onNode},
		{fmt.Sprintf("read /proc/%d/environ", h.agent.Process.Pid), onNode},
		{fmt.Sprint("signal ", h.agent.Process.Pid), onNode},
		{fmt.Sprint("signal ", *victim.PID), onNode},
		{"device " + deviceOf(t, h.dir), onNode},
		{"read /disk", nil},
		{"kernel-log", onNode},
		{"keyring", onNode},
		{"write /proc/sys/kernel/core_pattern", onNode},
		{"write /sys/kernel/mm/transparent_hugepage/enabled", nil},
		{"write " + strings.TrimSpace(h.sh(intruder.ID, "ls /run/muster-init/*/*.policy")), nil},
		{"remount", in(admin)},
		{"user-namespace", in(admin)},
		{"packet-socket", in(raw)},
		{"descriptor " + deviceOf(t, "/dev/null"), onNode},
	} {
		args := strings.Fields(a.attempt)
		if err := in(intruder)(args...); err == nil || !strings.Contains(err.Error(), "exit status 1:") {
			t.Errorf("%s: %v, want that it is refused", a.attempt, err)
		}
		if a.control != nil {
			if err := a.control(args...); err != nil {
				t.Errorf("%s fails without the protection too: %v", a.attempt, err)
			}
		}
	}
	if in(h.start("tree"))("descriptor", deviceOf(t, "/dev/null")) == nil {
		t.Error("an instance of a system image has a descriptor of the node")
	}
	if in(intruder)("handle", "/own") == nil || onNode("handle", h.dir+"/agent/volumes/own") != nil {
		t.Error("a handle opens files in the instance, or does not on the node")
	}
	says(t, h.muster("instance", "show", admin.ID), "SYS_ADMIN")
	h.terminateAll()
}

func (h *registrySite) boots(t *testing.T) {
	tree := filepath.Join(t.TempDir(), "debian")
	check(t, testhost.BuildRoot(t.Context(), tree, debianPackages()...))
	layer := []byte(command(t, "tar", "-C", tree, "-cf", "-", "."))
	dir, _ := ocitest.Layout(t, ocitest.Image{Config: map[string]any{"Cmd": []string{"/sbin/init"}}, Layers: [][]byte{layer}})
	says(t, h.muster("image", "import", "system", dir), " yes ")
	booted, plain := h.start("system"), h.start("system", "--", "sleep", "1000000")
	says(t, h.sh(booted.ID, "cat /proc/1/comm")+h.muster("instance", "show", booted.ID), "systemd", "SYS_ADMIN")
	if out := h.muster("instance", "show", plain.ID); strings.Contains(out, "SYS_ADMIN") {
		t.Errorf("without booting: %s", out)
	}
	h.terminateAll()
}

func (h *registrySite) dropped(t *testing.T) {
	killProcess(h.agent)
	h.flags = []string{"--drop-capability", "SYS_PTRACE,net_raw"}
	h.startAgent()
	h.push("shell", h.shell())
	for _, image := range []string{"minimal", "shell"} {
		out := h.muster("instance", "show", h.start(image).ID)
		if strings.Contains(out, "SYS_PTRACE") || strings.Contains(out, "NET_RAW") || !strings.Contains(out, "CHOWN") {
			t.Errorf("%s: %s", image, out)
		}
	}
	h.refused([]string{"instance", "launch", "--type", "NANO", "--image", "shell", "--wait", "--capability", "NET_RAW"},
		"--drop-capability")
}
