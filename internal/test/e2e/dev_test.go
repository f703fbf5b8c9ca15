package e2e_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testproc"
)

// TestDev runs `muster dev` as `make run` does, three times over one directory,
// with real instances in a separate network namespace.
func TestDev(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test runs real instances: run it as root")
	}
	d := &dev{netns: fmt.Sprintf("muster-dev-%d", os.Getpid()), dir: t.TempDir()}
	command(t, "ip", "netns", "add", d.netns)
	t.Cleanup(func() { command(t, "ip", "netns", "del", d.netns) })
	command(t, "ip", "-n", d.netns, "link", "set", "lo", "up")

	first := d.run(t)
	wantLines(t, first,
		`  console    http://127.0.0.1:9000/#muster_sign-in_`,
		`             for a browser on another machine, first run there: ssh -L 9000:127.0.0.1:9000 `,
		`  GraphQL    http://127.0.0.1:9000/graphql, key in `+d.dir,
		`  agent      dev-test is HEALTHY: `,
		`  instance   i-1 "hello" launched: RUNNING at 10.213.0.2, NANO 25% of a core, 128 MiB (`,
		`  service    svc-1 "site" deployed: HEALTHY at http://127.0.0.1:30000/ (`,
		`  try        muster instance list`,
		`             muster watch`,
		`stopped: 1 instance kept, data in `+d.dir,
	)
	// The page answers whether or not there is an agent.
	page := exec.Command("nsenter", "--net=/run/netns/"+d.netns, "busybox", "wget", "-q", "-O", "-", "http://127.0.0.1:30000/")
	if out, err := page.Output(); err != nil || !strings.Contains(string(out), "<h1>It runs</h1>") {
		t.Errorf("the page is %q, %v", out, err)
	}
	second := d.run(t)
	wantLines(t, second,
		`  instance   i-1 "hello" is still here: RUNNING at 10.213.0.2, NANO 25% of a core, 128 MiB (`,
		`  service    svc-1 "site" is still here: HEALTHY at http://127.0.0.1:30000/ (`,
	)
	update := func(flag string) {
		command(t, "nsenter", "--net=/run/netns/"+d.netns, "muster", "instance", "update", "i-1", flag)
	}
	d.meanwhile = func() { update("--protected") }
	if story := d.run(t, "EPHEMERAL=1"); !strings.Contains(story, `i-1 "hello" is protected, and stays RUNNING`) {
		t.Errorf("with a protected instance:\n%s", story)
	}
	d.meanwhile = func() { update("--protected=false") }
	third := d.run(t, "EPHEMERAL=1")
	wantLines(t, third, `Ctrl-C stops it. All instances are terminated on exit.`, `stopped: 1 instance terminated, data in `+d.dir)
	machines, err := os.ReadDir(filepath.Join(d.dir, "agent", "machines"))
	if err != nil || len(machines) > 0 {
		t.Errorf("left behind: %v, %v", machines, err)
	}
}

// TestDev_BesideAnother starts a cluster on a machine where the instance of another one still runs, and then both
// at once.
func TestDev_BesideAnother(t *testing.T) {
	first := &dev{netns: fmt.Sprintf("muster-two-%d", os.Getpid()), dir: t.TempDir()}
	command(t, "ip", "netns", "add", first.netns)
	t.Cleanup(func() { command(t, "ip", "netns", "del", first.netns) })
	command(t, "ip", "-n", first.netns, "link", "set", "lo", "up")
	second := &dev{netns: first.netns, dir: t.TempDir()}

	wantLines(t, first.run(t), `  instance   i-1 "hello" launched: RUNNING at 10.213.0.2, `)
	wantLines(t, second.run(t),
		`  instance   i-1 "hello" launched: RUNNING at 10.214.0.2, `,
		`  service    svc-1 "site" deployed: HEALTHY at http://127.0.0.1:30050/ (`,
	)
	doctor, _ := exec.Command("nsenter", "--net=/run/netns/"+first.netns, "muster", "doctor", // it misses the server
		"--state-dir", second.dir+"/agent", "--cgroup-prefix", first.netns).CombinedOutput()
	if !strings.Contains(string(doctor), "10.214.0.0/16") || strings.Contains(string(doctor), "10.213.") {
		t.Errorf("the doctor does not examine the second network:\n%s", doctor)
	}
	first.meanwhile = func() { wantLines(t, second.run(t), `  server     http://127.0.0.1:9002, `) }
	wantLines(t, first.run(t, "EPHEMERAL=1"), `  instance   i-1 "hello" is still here: RUNNING at 10.213.0.2, `)
	wantLines(t, second.run(t, "EPHEMERAL=1"), `  instance   i-1 "hello" is still here: RUNNING at 10.214.0.2, `)
}

// TestDev_PublishAddress starts a cluster whose node ports other machines cannot reach, as `make run` does, and one that
// was created without this setting. Each keeps what it has at later starts.
func TestDev_PublishAddress(t *testing.T) {
	host, other := fmt.Sprintf("muster-at-%d", os.Getpid()), fmt.Sprintf("muster-far-%d", os.Getpid())
	for _, name := range []string{host, other} {
		command(t, "ip", "netns", "add", name)
		t.Cleanup(func() { command(t, "ip", "netns", "del", name) })
		command(t, "ip", "-n", name, "link", "set", "lo", "up")
	}
	command(t, "ip", "-n", host, "link", "add", "wire0", "type", "veth", "peer", "name", "wire1", "netns", other)
	for _, end := range [][]string{{host, "192.0.2.1/24", "wire0"}, {other, "192.0.2.9/24", "wire1"}} {
		command(t, "ip", "-n", end[0], "addr", "add", end[1], "dev", end[2])
		command(t, "ip", "-n", end[0], "link", "set", end[2], "up")
	}
	reaches := func(from, url string, want bool) {
		t.Helper()
		page := exec.Command("nsenter", "--net=/run/netns/"+from, "timeout", "30", "busybox", "wget", "-q", "-O", "-", url)
		if out, err := page.CombinedOutput(); (err == nil) != want {
			t.Errorf("from %s to %s: %v, %s, want an answer: %t", from, url, err, out, want)
		}
	}

	inner, open := &dev{netns: host, dir: t.TempDir()}, &dev{netns: host, dir: t.TempDir()}
	const setting = "MUSTER_PUBLISH_ADDRESS=127.0.0.1"
	inner.run(t, setting)
	open.run(t)
	for range 2 {
		reaches(host, "http://127.0.0.1:30000/", true)
		reaches(other, "http://192.0.2.1:30000/", false)
		reaches(other, "http://192.0.2.1:30050/", true)
		inner.run(t)
		open.run(t, setting)
	}
	inner.run(t, "EPHEMERAL=1")
	open.run(t, "EPHEMERAL=1")
}

// TestDev_Deleted deletes the data directory of a cluster while its instance runs, and removes it as the doctor says.
func TestDev_Deleted(t *testing.T) {
	d := &dev{netns: fmt.Sprintf("muster-rm-%d", os.Getpid()), dir: t.TempDir()}
	command(t, "ip", "netns", "add", d.netns)
	t.Cleanup(func() {
		command(t, "ip", "netns", "del", d.netns)
		testproc.SweepGroups(d.netns)
	})
	command(t, "ip", "-n", d.netns, "link", "set", "lo", "up")
	inside := func(args ...string) string {
		t.Helper()
		// The exit code of the doctor is 8 when it misses anything, such as a server.
		out, err := exec.Command("nsenter", append([]string{"--net=/run/netns/" + d.netns}, args...)...).CombinedOutput()
		if len(out) == 0 && err != nil {
			t.Errorf("%v: %v", args, err)
		}
		return string(out)
	}

	d.run(t)
	if found := inside("muster", "doctor", "--remove-leftovers"); !strings.Contains(found, "there are no leftovers") {
		t.Errorf("while the directory exists: %s", found)
	}
	moved := t.TempDir() + "/moved"
	command(t, "mv", d.dir, moved)
	for _, args := range [][]string{{"muster", "doctor"}, {"muster", "doctor", "--remove-leftovers"}} {
		if found := inside(args...); !strings.Contains(found, "was moved to "+moved+"/agent") {
			t.Errorf("after it was moved: %s", found)
		}
	}
	if err := os.RemoveAll(moved); err != nil {
		t.Fatal(err)
	}
	_, advice, _ := strings.Cut(inside("muster", "doctor"), "WARN  leftovers ")
	told, remedy, _ := strings.Cut(advice, "; stop and remove them: ")
	if !strings.Contains(told, "instances still run whose files in "+d.dir+"/agent were deleted: ") {
		t.Fatalf("the doctor says %q", advice)
	}
	t.Log(inside("sh", "-c", remedy))
	if left := inside("ip", "-br", "link"); strings.Count(left, "\n") != 1 {
		t.Errorf("interfaces are left:\n%s", left)
	}
	if left := inside("nft", "list", "ruleset"); left != "" {
		t.Errorf("rules are left:\n%s", left)
	}
}

// dev is a directory that `muster dev` runs on, and the network that it runs in.
type dev struct {
	netns, dir string
	meanwhile  func() // called while it runs
}

// run runs it until its story is told, interrupts it, and returns the story.
func (d *dev) run(t *testing.T, env ...string) string {
	t.Helper()
	process := exec.Command("nsenter", "--net=/run/netns/"+d.netns,
		"muster", "dev", "--launch", "--data-dir", d.dir, "--id", "dev-test", "--cgroup-prefix", d.netns)
	process.Env = append(os.Environ(), env...)
	process.Stderr = os.Stderr
	out, err := process.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	var story strings.Builder
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		story.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), "Ctrl-C stops it.") {
			d.try(t, story.String())
			if d.meanwhile != nil {
				d.meanwhile()
			}
			if err := process.Process.Signal(os.Interrupt); err != nil {
				t.Error(err)
			}
		}
	}
	if err := process.Wait(); err != nil {
		t.Errorf("muster dev: %v\n%s", err, story.String())
	}
	return story.String()
}

// try runs the first printed command unchanged, as in another terminal. No key has to be entered.
func (d *dev) try(t *testing.T, story string) {
	t.Helper()
	_, rest, _ := strings.Cut(story, "  try        ")
	line, _, _ := strings.Cut(rest, "\n")
	out, err := exec.Command("nsenter", "--net=/run/netns/"+d.netns, "sh", "-c", line).CombinedOutput()
	if err != nil || line == "" || !strings.Contains(string(out), "i-1   hello") {
		t.Errorf("%s: %v: %s", line, err, out)
	}
}

// wantLines wants a line that begins with each of these.
func wantLines(t *testing.T, text string, begins ...string) {
	t.Helper()
	for _, begin := range begins {
		if !strings.Contains("\n"+text, "\n"+begin) {
			t.Errorf("no line begins with %q in\n%s", begin, text)
		}
	}
}
