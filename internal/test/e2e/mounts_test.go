package e2e_test

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

const mountedProject = `cd "$0" && umask 022 && mkdir -p project/conf && cd project
echo one >app.conf && chown 70:71 app.conf && chmod 640 app.conf
echo site >conf/site && echo swordfish >password
cat >app.yaml <<END
name: web
image: app
user: "70"
disk: 32M
stableFor: 0s
drainFor: 0s
beforeDeploy: [sh, -c, 'cat /etc/app.conf >>/data/migrated']
volumes: ['data:/logs:subpath=var/logs', 'data:/data', 'data:/conf/data:ro']
runtime:
  readOnly: true
  mountFiles:
    - ./app.conf:/etc/app.conf
    - conf:/conf
    - app.conf:/conf/more/app.conf
    - app.conf:/data/app.conf
    - conf:/scratch:rw,uid=70
    - {source: password, path: /run/app/password, uid: 70, mode: 0400}
END`

func mountsLayout(t *testing.T) string {
	busybox, err := os.ReadFile("/bin/busybox")
	check(t, err)
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{ocitest.Layer(t,
			ocitest.File("bin/busybox", string(busybox)), ocitest.Symlink("bin/sh", "busybox"),
			ocitest.File("etc/app.conf", "default"), ocitest.File("logs/first", "seeded\n"),
			ocitest.Entry{Header: tar.Header{Name: "run/app", Typeflag: tar.TypeDir, Uid: 70}},
			ocitest.File("run/app/kept", "kept\n"))},
		Config: map[string]any{"Cmd": []string{"busybox", "sleep", "1d"}, "Volumes": map[string]any{"/conf": nil}},
	})
	return dir
}

// TestMounts follows mounted files and subpaths from an app's file into its container.
func TestMounts(t *testing.T) {
	g := &twoMachines{gated: newGated(t)}
	g.listen("--listen", "0.0.0.0:9000")
	g.agent(hostServer)
	until(t, "the node is there", func() bool { return strings.Contains(g.muster("node", "list"), "HEALTHY") })
	g.muster("image", "import", "app", mountsLayout(t))
	command(t, "sh", "-ec", mountedProject, g.dir)
	file, conf := g.dir+"/project/app.yaml", g.dir+"/project/app.conf"
	sees := func(name, script, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(g.muster("exec", name, "--", "sh", "-ec", script)), " "); got != want {
			t.Errorf("%s prints %q, want %q", script, got, want)
		}
	}
	count := func(pattern string) int {
		files, _ := filepath.Glob(g.dir + pattern)
		return len(files)
	}
	says(t, g.muster("deploy", "-f", file, "--upload", g.dir+"/project", "--plan", "--", "x"), ":/etc/app.conf", "upload://")
	if n := count("/server/uploads/*"); n != 0 {
		t.Errorf("the plan has uploaded %d files", n)
	}
	g.muster("deploy", "-f", file, "--wait")
	sees("web-1", "id -u; stat -c '%u:%g %a' /etc/app.conf /run/app/password", "70 70:71 640 70:0 400")
	sees("web-1", "touch /run/app/pid; cat /run/app/* /conf/site /conf/more/* /data/app.conf", "kept swordfish site one one")
	sees("web-1", "touch /etc/app.conf /conf/data/x 2>&1 | grep -c Read-only", "2")
	sees("web-1", "echo mine >/scratch/site; echo line >/logs/log; cat /conf/site /conf/data/var/logs/*", "site seeded line")
	sees("web-1", "head -c 40000000 /dev/zero >/scratch/big 2>/dev/null || echo full", "full")
	says(t, g.muster("deploy", "-f", file, "--plan"), "would not change")

	check(t, os.WriteFile(conf, []byte("two\n"), 0))
	g.muster("deploy", "-f", file, "--wait")
	sees("web-1", "cat /etc/app.conf /scratch/site /data/migrated", "two site one two")
	g.muster("app", "rollback", "web", "--wait")
	sees("web-1", "cat /etc/app.conf; ln -s "+g.dir+"/project /data/out", "one")
	until(t, "the node has deleted the unused file", func() bool { return count("/*/mounted-files/*") == 3 })

	service := func(name string, more ...string) []string {
		return append([]string{"service", "deploy", name, "--type", "NANO", "--wait"}, more...)
	}
	for flag, want := range map[string]string{
		"--volume=data:/x:shared,subpath=out/new": `"out" is a symbolic link`,
		"--mount-file=" + conf + ":/etc":          "append the name of the file",
	} {
		said, _ := g.net.command(hostServer, service(flag[2:7], "--image", "app", flag)...).CombinedOutput()
		says(t, string(said), want)
	}
	if count("/project/new") != 0 {
		t.Error("a directory was created outside of the volume")
	}
	many := service("many", "--volume", "data:/log:shared,subpath=var/logs/log")
	for n := range model.MaxFileMounts {
		many = append(many, "--mount-file", fmt.Sprintf("%s/project/password:/run/secrets/%d", g.dir, n))
	}
	g.muster(append(many, "--", "sleep", "1d")...)
	sees("many", "cat /log; cat /run/secrets/* | grep -c swordfish", fmt.Sprint("line ", model.MaxFileMounts))
	if log := g.muster("logs", "many"); log != "" {
		t.Errorf("its log has %q", log)
	}
	g.muster("app", "remove", "web")
}
