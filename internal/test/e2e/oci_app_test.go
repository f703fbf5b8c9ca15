package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
)

func TestOCI_DeploymentsAndTheirLogs(t *testing.T) {
	h := newRegistrySite(t)
	h.run("a deployment says what happened", h.describeDeployments)
	h.run("the log outlives supervisor, agent and replica", h.keepAppLog)
	h.muster("app", "remove", "web", "--wait")
}

func (h *registrySite) deployWeb(args ...string) string {
	h.t.Helper()
	out, err := h.fed("", append([]string{"deploy", "web", "--stable-for", "0s", "--drain-for", "0s"}, args...)...)
	check(h.t, err)
	return out
}

func (h *registrySite) describeDeployments(t *testing.T) {
	plan := func(args ...string) string {
		before := h.muster("image", "list")
		out := h.deployWeb(append(args, "--plan")...)
		if after := h.muster("image", "list"); after != before {
			t.Errorf("the plan has changed the images from\n%s to\n%s", before, after)
		}
		return out
	}
	h.push("web", h.shell())
	says(t, plan("--image", "web:latest"), "would be created")
	h.muster("image", "pull", "web", "--as", "site")
	out := h.deployWeb("--image", "site", "--publish", "8088:80", "--wait", "--", "sh", "-c",
		`httpd -p 80; echo out >/dev/stdout; echo err >/dev/stderr; printf prompt; exec sleep 1000000`)
	says(t, out, "address: http://127.0.0.1:8088/")

	moved := h.push("web", h.shell(ocitest.Layer(t, ocitest.File("new", ""))))[len("sha256:"):][:12]
	says(t, h.deployWeb("--image", "site"), "web is unchanged", "has moved to "+moved, "--pull")
	says(t, plan("--pull"), "would get release 2", moved)
	if out += h.deployWeb("--pull", "--wait"); strings.Contains(out, "has moved") || strings.Contains(out, "unchanged") {
		t.Errorf("deployments of the newest image say:\n%s", out)
	}
	says(t, h.muster("app", "history", "web", "-o", "json"), moved)
	h.killRegistry()
	says(t, h.deployWeb("--image", "site"), "web is unchanged")
}

func (h *registrySite) keepAppLog(t *testing.T) {
	h.until("an unfinished line appears", func() bool { return strings.Count(h.muster("logs", "web"), "prompt") == 2 })
	got := h.muster("logs", "web", "--release", "1", "--stream", "stderr", "--timestamps")
	if !regexp.MustCompile(`^web-1 \| \d{4}-\S+Z err\n$`).MatchString(got) {
		t.Errorf("the errors of the former replica are %q", got)
	}
	former, err := h.fed("", "logs", "web-1", "--release", "1")
	check(t, err)
	says(t, former, "for the lines of previous replicas, name the app")
	f := h.followLogs("web")

	killProcess(h.agent)
	for _, record := range h.stored("agent/processes/machines/*/state.json") {
		text, err := os.ReadFile(record)
		check(t, err)
		var supervisor int
		_, err = fmt.Sscanf(string(text), `{"supervisor":{"pid":%d`, &supervisor)
		check(t, err)
		check(t, syscall.Kill(supervisor, syscall.SIGKILL))
		main := regexp.MustCompile(`"main":\{"pid":(\d+)`).FindSubmatch(text)[1]
		out, err := h.fed("", "logs", "web")
		check(t, err)
		says(t, out, "are missing")
		check(t, os.WriteFile(fmt.Sprintf("/proc/%s/fd/1", main), []byte("unattended\n"), 0))
	}
	h.startAgent()
	h.until("the line is followed", func() bool { return strings.Contains(f.text(), "unattended") })
	check(t, f.process.Process.Signal(os.Interrupt))
	check(t, f.process.Wait())
	if all := h.muster("logs", "web"); all != f.text() {
		t.Errorf("the log is\n%s but --follow printed\n%s", all, f.text())
	}

	h.refused([]string{
		"deploy", "web", "--image", "minimal", "--wait", "--", "sh", "-c", "seq 3000; printf '%70000s\\n' x; printf fatal >&2; exit 1",
	}, "muster logs web --release 3")
	says(t, h.muster("app", "list"), "release 3 has failed")
	if out := h.deployWeb("--image", "site", "--wait") + h.muster("app", "list"); strings.Contains(out, "has failed") {
		t.Errorf("after deploying the good release again:\n%s", out)
	}
	says(t, h.muster("app", "history", "web"), "FAILED")
	if why, _, _ := strings.Cut(h.muster("why", "web"), "its last changes"); strings.Contains(why, "failed") {
		t.Errorf("the problem remains:\n%s", why)
	}
	h.muster("app", "stop", "web", "--wait")
	if lines := strings.Count(h.muster("logs", "web", "--release", "3", "--tail", "3003"), "\n"); lines != 3003 {
		t.Errorf("a log that needs several answers of the node has %d lines", lines)
	}
	says(t, h.muster("logs", "web", "--grep", "^(1|3000|fatal)$"), "web-1 | 1\nweb-1 | 3000\nweb-1 | fatal\n")

	h.muster("deploy", "pair", "--replicas", "2", "--stable-for", "0s", "--wait", "--", "sh", "-c", "seq 3; exec sleep 999")
	h.until("--tail counts for each replica", func() bool {
		out := h.muster("logs", "pair", "--tail", "1")
		return out == "pair-1 | 3\npair-2 | 3\n" || out == "pair-2 | 3\npair-1 | 3\n"
	})
	h.muster("app", "remove", "pair", "--wait")
}
