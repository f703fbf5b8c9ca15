package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// Images that a real builder makes, from the programs of this machine.
func TestOCI_Built(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	storage := t.TempDir()
	conf := fmt.Sprintf("[storage]\ndriver = \"vfs\"\ngraphroot = %q\nrunroot = %q\n", storage+"/graph", storage+"/run")
	check(t, os.WriteFile(storage+"/storage.conf", []byte(conf), 0o600))
	t.Setenv("CONTAINERS_STORAGE_CONF", storage+"/storage.conf")
	t.Setenv("BUILDAH_ISOLATION", "chroot")
	h := newRegistrySite(t)
	base := t.TempDir()
	packages := []string{"bash", "dash", "coreutils", "util-linux", "base-files", "libc-bin"}
	check(t, testhost.BuildRoot(t.Context(), base+"/root", packages...))
	check(t, os.WriteFile(base+"/Dockerfile", []byte("FROM scratch\nCOPY root /\n"), 0o644))
	h.tool("buildah", "build", "--quiet", "--tag", "localhost/debian", base)
	h.run("PostgreSQL", h.postgres)
	h.run("Redis", h.redis)
	h.run("nginx", h.nginx)
	h.run("scratch, distroless and musl", h.smallImages)
	h.run("docker save, OCI layouts and docker export", h.imports)
}

var libraryPath = regexp.MustCompile(`(?m)(?:=> |^\t)(/\S+)`)

// copyInto copies files and directories of this machine below a root, each program with its libraries.
func copyInto(t *testing.T, root string, paths ...string) {
	for _, path := range paths {
		libraries, _ := exec.Command("ldd", path).Output() // fails for what is no dynamic program
		for _, found := range append(libraryPath.FindAllStringSubmatch(string(libraries), -1), []string{"", path}) {
			dir, err := filepath.EvalSymlinks(filepath.Dir(found[1])) // /lib is a link in the image too
			check(t, err)
			check(t, os.MkdirAll(root+dir, 0o755))
			command(t, "cp", "--recursive", "--dereference", "--no-clobber", found[1], root+dir)
		}
	}
}

// context returns a copy of a directory of testdata/images, with these files of this machine in root.
func (h *registrySite) context(name string, paths ...string) string {
	dir := filepath.Join(h.t.TempDir(), name)
	command(h.t, "cp", "--recursive", "testdata/images/"+name, dir)
	copyInto(h.t, dir+"/root", paths...)
	return dir
}

// publish builds an image and pushes it to the registry.
func (h *registrySite) publish(dir, reference string) {
	h.tool("buildah", "build", "--quiet", "--format", "docker", "--tag", reference, dir)
	h.tool("buildah", "push", "--quiet", "--tls-verify=false", "--creds", "deploy:"+harbourPassword,
		reference, "docker://"+harbour+"/"+reference)
}

// stopsCleanly stops a service, and returns its log.
func (h *registrySite) stopsCleanly(s deployed, farewell string) {
	h.t.Helper()
	if s = h.service("stop", s.ID, "--wait"); s.ExitCode == nil || *s.ExitCode != 0 {
		h.t.Errorf("after its stop: %+v", s)
	}
	says(h.t, h.muster("logs", s.ID), farewell)
}

func (h *registrySite) postgres(t *testing.T) {
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	home := filepath.Dir(filepath.Dir(servers[len(servers)-1]))
	version := filepath.Base(home)
	dir := h.context("postgres", home+"/bin/postgres", home+"/bin/initdb", home+"/bin/pg_isready",
		home+"/lib/plpgsql.so", home+"/lib/dict_snowball.so", "/usr/share/zoneinfo/UTC")
	check(t, os.MkdirAll(dir+"/root/usr/share/postgresql", 0o755))
	command(t, "cp", "--recursive", "--dereference", "/usr/share/postgresql/"+version, dir+"/root/usr/share/postgresql")
	check(t, os.Symlink(version, dir+"/root/usr/lib/postgresql/current"))
	h.publish(dir, "postgres")
	deploy := func() deployed {
		return h.deploy("db", "postgres", "--publish", "any", "--env", "POSTGRES_PASSWORD=secret")
	}
	sql := func(s deployed, query string) string {
		url := fmt.Sprintf("postgresql://postgres:secret@127.0.0.1:%d/postgres", s.Ports[0].Port)
		return strings.TrimSpace(h.tool("env", "LC_ALL=C", "psql", "--no-align", "--tuples-only", "-c", query, url))
	}
	s := deploy()
	if s.Port != 5432 || s.StopSignal != "SIGINT" || s.Health != "HEALTHY" {
		t.Errorf("deployed: %+v", s)
	}
	sql(s, "CREATE TABLE orders AS SELECT 'rye bread' AS item")
	says(t, h.sh(s.InstanceID, "ps -o user,args"), "postgres postgres")
	h.remove(s)
	s = deploy()
	if got := sql(s, "SELECT item FROM orders"); got != "rye bread" {
		t.Errorf("after a replacement: %q", got)
	}
	says(t, h.muster("logs", s.ID), "database system was shut down at") // and not: was interrupted
	h.muster("instance", "restart", s.InstanceID, "--wait")
	says(t, h.logs(s.ID, "ready to accept connections"), "database system was shut down at")
	h.stopsCleanly(s, "received fast shutdown request")
	h.remove(s)
}

func (h *registrySite) redis(t *testing.T) {
	h.publish(h.context("redis", "/usr/bin/redis-server"), "acme/redis:7")
	deploy := func() deployed {
		return h.deploy("cache", harbour+"/acme/redis:7", "--publish", "any", "--check", "kind=tcp",
			"--", "--protected-mode", "no")
	}
	ask := func(s deployed, words ...string) string {
		return strings.TrimSpace(h.tool(append([]string{"redis-cli", "-p", strconv.Itoa(s.Ports[0].Port)}, words...)...))
	}
	s := deploy()
	ask(s, "SET", "first", "1") // only in memory, until Redis gets its signal
	h.remove(s)
	s = deploy()
	ask(s, "SET", "second", "2")
	h.end(s.InstanceID)
	s = deploy()
	if got := ask(s, "MGET", "first", "second"); got != "1\n2" {
		t.Errorf("after two replacements: %q", got)
	}
	says(t, ask(s, "CONFIG", "GET", "maxclients"), "10000")
	h.stopsCleanly(s, "ready to exit")
	h.remove(s)
}

func (h *registrySite) nginx(t *testing.T) {
	h.publish(h.context("nginx", "/usr/sbin/nginx"), "nginx")
	get := func(address string) string {
		return h.tool("curl", "--silent", "--fail", "--retry", "60", "--retry-delay", "1", "--retry-all-errors", address)
	}
	i := h.start("nginx")
	says(t, get(i.Addr), "Welcome to nginx")
	says(t, h.muster("instance", "show", i.ID), "nginx:latest", "org.opencontainers.image.title=nginx",
		"AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, MKNOD, NET_BIND_SERVICE, NET_RAW, SETFCAP, SETGID, "+
			"SETPCAP, SETUID, SYS_CHROOT\n")
	h.muster("instance", "stop", i.ID, "--wait")
	if i = h.show(i.ID); i.ExitCode == nil || *i.ExitCode != 0 {
		t.Errorf("after its stop: %+v", i)
	}
	says(t, i.Output, "the entrypoint runs", "by name", `"GET / HTTP/1.1" 200`, "gracefully shutting down")
	h.end(i.ID)

	s := h.deploy("site", "nginx", "--publish", "any", "--check", "kind=http")
	h.sh(s.ID, "echo Closed today >/srv/html/index.html")
	h.remove(s)
	s = h.deploy("site", "nginx", "--publish", "any", "--check", "kind=http")
	says(t, get(fmt.Sprint("127.0.0.1:", s.Ports[0].Port)), "Closed today")
	h.refused([]string{"service", "deploy", "site", "--type", "NANO", "--image", "nginx"}, "the volume site-srv-html")
	h.stopsCleanly(s, "gracefully shutting down")
	h.remove(s)
}

// compileProbe compiles testdata/images/probe.c to a path.
func compileProbe(t *testing.T, to string, compiler ...string) {
	check(t, os.MkdirAll(filepath.Dir(to), 0o755))
	command(t, compiler[0], append(compiler[1:], "-o", to, "testdata/images/probe.c")...)
}

func (h *registrySite) smallImages(t *testing.T) {
	for name, c := range map[string]struct {
		compiler           []string
		instructions, want string
	}{
		"scratch":    {[]string{"gcc", "-static"}, "", "hello from 0:0 in /,"},
		"distroless": {[]string{"gcc"}, "USER nonroot\nWORKDIR /srv/nonroot\n", "hello from 65532:65532 in /srv/nonroot,"},
		"musl":       {[]string{"musl-gcc"}, "USER 1001\n", "hello from 1001:0 in /,"},
	} {
		dir := filepath.Join(t.TempDir(), name)
		compileProbe(t, dir+"/root/probe", c.compiler...)
		libraries, _ := exec.Command("ldd", dir+"/root/probe").Output()
		files := libraryPath.FindAllStringSubmatch(string(libraries), -1)
		if name == "musl" {
			loader, _ := filepath.Glob("/lib/ld-musl-*.so.1")
			files = [][]string{{"", loader[0]}}
		}
		for _, file := range files {
			command(t, "install", "-D", file[1], dir+"/root"+file[1])
		}
		if name == "distroless" {
			check(t, os.MkdirAll(dir+"/root/etc", 0o755))
			check(t, os.WriteFile(dir+"/root/etc/passwd", []byte("nonroot:x:65532:65532::/srv/nonroot:/no\n"), 0o644))
		}
		text := "FROM scratch\nCOPY root /\n" + c.instructions + `ENTRYPOINT ["/probe"]` + "\n"
		check(t, os.WriteFile(dir+"/Dockerfile", []byte(text), 0o644))
		h.muster("image", "build", dir, "--builder", "buildah")
		i, s := h.start(name), h.deploy(name, name)
		for _, id := range []string{i.ID, s.ID} {
			says(t, h.logs(id, "hello"), c.want+" pid 1 is not me: 1")
		}
		h.refused([]string{"exec", i.ID, "--", "sh"}, `no program "sh"`, "--tools")
		says(t, h.sh(i.ID, "cat /proc/1/comm; ls /"), "muster-init", "probe")
		h.end(i.ID)
		h.remove(s)
	}
}

func (h *registrySite) imports(t *testing.T) {
	dir := t.TempDir()
	text := "FROM localhost/debian\nRUN mkdir -p /old/sub && echo 1 >/old/sub/a && echo 2 >/gone\n" +
		"RUN rm -r /gone /old && mkdir /old && echo new >/old/b\nCMD ls /gone /old/*; exec sleep 1000000\n"
	check(t, os.WriteFile(dir+"/Dockerfile", []byte(text), 0o644))
	h.tool("buildah", "build", "--quiet", "--layers", "--tag", "saved", dir)
	for _, to := range []string{"docker-archive:" + dir + "/docker.tar", "oci:" + dir + "/layout"} {
		h.tool("buildah", "push", "--quiet", "saved", to)
	}
	command(t, "tar", "-C", dir+"/layout", "-czf", dir+"/layout.tar.gz", ".")
	saved, err := os.ReadFile(dir + "/docker.tar")
	check(t, err)
	_, err = h.fed(string(saved), "image", "import", "piped", "-")
	check(t, err)
	layers := len(h.stored("server/images/*.layer"))
	for name, from := range map[string]string{"file": "docker.tar", "directory": "layout", "zipped": "layout.tar.gz"} {
		before := h.travelled()
		h.muster("image", "import", name, filepath.Join(dir, from))
		if sent := h.travelled() - before; name != "zipped" && sent > 1<<20 {
			t.Errorf("%s: %d bytes were sent, though the server has the layers", name, sent)
		}
	}
	if now := len(h.stored("server/images/*.layer")); now != layers {
		t.Errorf("the server has %d layers instead of %d", now, layers)
	}
	for _, name := range []string{"piped", "file", "directory", "zipped"} {
		i := h.start(name)
		if out := h.logs(i.ID, "/old/b"); !strings.Contains(out, "cannot access '/gone'") || strings.Contains(out, "sub") {
			t.Errorf("%s: deleted files are there: %s", name, out)
		}
		h.end(i.ID)
	}
	container := strings.TrimSpace(h.tool("buildah", "from", "saved"))
	command(t, "tar", "-C", strings.TrimSpace(h.tool("buildah", "mount", container)), "-cf", dir+"/export.tar", ".")
	h.muster("image", "import", "exported", dir+"/export.tar")
	i := h.start("exported")
	says(t, h.sh(i.ID, "cat /old/b")+h.muster("instance", "show", i.ID), "new", "SYS_ADMIN")
	h.end(i.ID)
	h.noLeftovers()
}
