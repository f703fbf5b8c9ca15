package e2e_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/test/testproc"
)

// TestConsole_Servers keeps a page open while the server that it came from is killed, and removes that server.
func TestConsole_Servers(t *testing.T) {
	dir, logs := t.TempDir(), testproc.NewLog(t)
	var urls []string
	serve := func(flags ...string) *exec.Cmd {
		port, err := testport.Find()
		must(t, err)
		name := serverName(len(urls))
		urls = append(urls, "https://127.0.0.1:"+port)
		process := exec.Command("muster", append([]string{"server", "--tls", "--listen", "127.0.0.1:" + port, "--server-name", name, "--data-dir", filepath.Join(dir, name)}, flags...)...)
		process.Stderr, process.Env = logs, append(os.Environ(), "MUSTER_RUN_DIR="+t.TempDir())
		must(t, process.Start())
		t.Cleanup(func() { _, _ = process.Process.Kill(), process.Wait() })
		return process
	}
	first := serve()
	firstKey(t, filepath.Join(dir, "s1"))
	run := func(args ...string) string {
		process := exec.Command("muster", append(args, "--server="+urls[0], "--ca", filepath.Join(dir, "s1", "ca", "ca.crt"), "--key-file", filepath.Join(dir, "s1", "admin.key"))...)
		process.Stderr = logs
		out, err := process.Output()
		must(t, err)
		return strings.TrimSpace(string(out))
	}
	run("server", "list")
	line := strings.Fields(run("token", "create", "--server", "--uses", "2"))
	for range 2 {
		serve("--join-server=" + line[len(line)-1])
	}
	until(t, "three servers vote", func() bool { return strings.Count(run("server", "list"), "yes") == 3 })

	b := newBrowser(t, "ignore-certificate-errors")
	b.do(chromedp.Navigate(run("console")))
	b.shows("main", "Nothing is wrong")
	b.visit("nodes?tab=servers")
	b.shows("tr", "s1 Current Leader")
	must(t, first.Process.Kill())
	b.shows("tr", "s1 Unreachable Follower")
	b.inspect("servers")
	b.visit("")
	b.shows(".problem", "The server s1 does not answer")
	b.visit("nodes?tab=servers")
	b.confirm("Remove server s1", "empty data directory", "Remove")
	b.await(`document.querySelectorAll("tbody tr").length === 2`)
	b.shows("tr", "Current Copy")

	// A server is BEHIND only for moments, and no update says when that ends. Altered answers prolong such a moment.
	b.visit("")
	evaluate[bool](b, `window.realFetch = fetch, window.fetch = async (...request) => {
		const answer = await realFetch(...request);
		return new Response((await answer.text()).replaceAll('"CURRENT"', '"BEHIND"'), answer);
	}, true`)
	b.visit("nodes?tab=servers")
	b.shows("tr", "Behind Copy")
	evaluate[bool](b, `window.fetch = realFetch, true`)
	b.shows("tr", "Current Copy")

	// A command that has known only the first server finds the others too.
	if list := run("server", "list"); strings.Contains(list, "s1") {
		t.Errorf("s1 is still listed:\n%s", list)
	}
}
