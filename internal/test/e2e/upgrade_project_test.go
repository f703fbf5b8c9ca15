package e2e_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// keptProject notes each start in a binary file of its local path. Its page shows what it has found at the start.
const keptProject = `
services:
  page:
    image: minimal
    user: root
    command:
      - sh
      - -ec
      - |
        printf 'start\0' >>/data/app.db
        mkdir -p /tmp/www
        cat /run/secrets/token /data/config.txt /data/app.db | tr '\0\n' '  ' >/tmp/www/index.html
        exec httpd -f -p 80 -h /tmp/www
    volumes: ["./data:/data"]
    secrets: [token]
    stop_grace_period: 1s
    x-muster:
      stable_for: 100ms
      drain_for: 100ms
      hosts: [{host: blog.internal, port: 80, allow_http: true}]
      jobs:
        check: {schedule: "0 3 29 2 *", command: grep -q start /data/app.db}
secrets:
  token: {external: true}
`

// upgradedProject is a Compose project that an earlier release has deployed.
type upgradedProject struct {
	*upgrade
	source, released string // its directory, and the program of that release
}

func (u *upgrade) keepProject() *upgradedProject {
	p := &upgradedProject{u, filepath.Join(u.dir, "blog"), releasedProgram(u.t, u.release)}
	u.succeeds(nil, os.MkdirAll(filepath.Join(p.source, "data"), 0o755))
	p.writeSource("compose.yaml", keptProject)
	p.writeSource("token", "secret\n")
	p.writeSource("data/config.txt", "one\n")
	p.writeSource("data/app.db", "rows\x00")
	p.runInSource(exitOK, p.released, "secret", "set", "blog/token", "--file", "token")
	p.runInSource(exitOK, p.released, "up", "--wait")
	p.awaitPage("secret one rows start")
	return p
}

// checkUnchanged applies the same files with both versions of the command line, which must restart nothing.
func (p *upgradedProject) checkUnchanged() {
	for _, program := range []string{p.released, "muster"} {
		p.runInSource(exitOK, program, "up", "--wait")
		p.awaitPage("secret one rows start")
	}
}

// checkUpdates changes the project after the upgrade. No step may cost it the data that its service has written.
func (p *upgradedProject) checkUpdates() {
	p.checkUnchanged()
	p.runInSource(exitOK, "muster", "job", "run", "blog/check")

	p.writeSource("data/app.db", "stale\x00")
	for _, program := range []string{p.released, "muster"} {
		p.runInSource(exitConflict, program, "up", "--wait", "--yes")
	}
	p.writeSource("data/app.db", "rows\x00")

	p.writeSource("data/config.txt", "two\n")
	p.runInSource(exitOK, "muster", "up", "--wait")
	p.awaitPage("secret two rows start start")
	p.runInSource(exitOK, "muster", "project", "rollback", "blog", "--to", "1", "--wait")
	p.awaitPage("secret one rows start start start")

	p.writeSource("data/config.txt", "three\n")
	p.runInSource(exitOK, p.released, "up", "--wait")
	p.awaitPage("secret three rows start start start start")
	p.runInSource(exitOK, "muster", "down", "--wait")
}

func (p *upgradedProject) writeSource(name, content string) {
	p.t.Helper()
	p.succeeds(nil, os.WriteFile(filepath.Join(p.source, name), []byte(content), 0o644))
}

func (p *upgradedProject) runInSource(exit int, program string, args ...string) {
	p.t.Helper()
	process := p.beside(program, args...)
	process.Dir = p.source
	out, err := process.CombinedOutput()
	if process.ProcessState.ExitCode() != exit {
		p.t.Fatalf("%v: %s %q: %v, want the exit code %d:\n%s", p.phase.Load(), program, args, err, exit, out)
	}
}

// awaitPage asks the ingress of each node.
func (p *upgradedProject) awaitPage(want string) {
	p.t.Helper()
	for _, l := range p.light {
		var got string
		matches := func() bool {
			got = p.fetchPage(l)
			return got == want
		}
		if !poll(matches) {
			p.t.Fatalf("%v: the page on %s is %q, want %q", p.phase.Load(), l.id(), got, want)
		}
	}
}

// fetchPage returns the text of the page or of an error.
func (p *upgradedProject) fetchPage(l *lightNode) string {
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, "http://"+addressOf(l.k), nil)
	p.succeeds(request, err)
	request.Host = "blog.internal"
	request.Close = true
	visitor := http.Client{Transport: p.net.transport(hostServer), Timeout: 20 * time.Second}
	response, err := visitor.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(page))
}
