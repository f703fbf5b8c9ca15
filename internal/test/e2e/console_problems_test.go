package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

const (
	plantedRegistry = "127.0.0.1:5000"
	plantedImage    = plantedRegistry + "/shop:1"
	plantedFeed     = "127.0.0.1:4222"
)

// problemSite is a cluster with ten problems: light1 works, the disk of light2 is full, and the other three are silent.
type problemSite struct {
	*consoleSite
	nats   *exec.Cmd
	filler string // the file that fills the disk
}

// keep runs a program on the server's host until the test ends.
func (c *problemSite) keep(name string, args ...string) *exec.Cmd {
	process := c.beside(name, args...)
	_, err := process.StdinPipe()
	must(c.t, err)
	must(c.t, process.Start())
	c.t.Cleanup(func() {
		_ = process.Process.Kill()
		_ = process.Wait()
	})
	return process
}

func (c *problemSite) startFeed() {
	c.nats = c.keep("natsd", filepath.Join(c.dir, "nats"), plantedFeed)
}

func newProblemSite(t *testing.T) *problemSite {
	h := newHostServerFor(t, 5, "--nats-url", "nats://"+natsToken+"@"+plantedFeed, "--unhealthy-after", "8s")
	disk := filepath.Join(h.dir, "light2")
	must(t, os.Mkdir(disk, 0o700))
	must(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=128m"))
	h.afterClose = func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) }
	h.startLight()
	c := &problemSite{consoleSite: withConsole((&appSite{h}).joined()), filler: filepath.Join(disk, "cores", "core.1")}
	c.startFeed()
	config := filepath.Join(c.dir, "registry.yml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "version: 0.1\nstorage: {filesystem: {rootdirectory: %s/registry}}\n"+
		"http: {addr: '%s'}\n", c.dir, plantedRegistry), 0o600))
	c.keep("docker-registry", "serve", config)
	t.Cleanup(func() {
		for _, l := range c.light {
			if l.agent == nil && c.t.Failed() {
				l.start(t, "muster")
			}
		}
	})
	return c
}

func (c *problemSite) plant() {
	here := []string{"--node", "light1", "--type", "NANO"}
	service := func(name, script string, more ...string) {
		c.sh(script, slices.Concat([]string{"service", "deploy", name}, here, more)...)
	}
	service("fine", waits, "--wait")
	service("paused-on-purpose", waits, "--wait", "--drain-for", "0s")
	c.mustCLI("service", "stop", "paused-on-purpose", "--wait")
	service("cache", "rm -f /tmp/wedged; "+waits, "--wait", "--user", "root",
		"--check", `kind=exec interval=1s command="sh -c '! ls /tmp/wedged || exit 2'"`)
	c.sh(waits, slices.Concat([]string{"deploy", "web", "--wait", "--replicas", "2", "--node", "light1"}, small)...)
	c.sh(waits, "instance", "launch", "--name", "batch", "--node", "light3", "--type", "NANO", "--wait")
	c.sh(waits, "service", "deploy", "far", "--node", "light4", "--type", "NANO", "--wait")

	for _, l := range c.light[2:] {
		l.stop()
	}
	c.mustCLI("instance", "stop", "batch")
	must(c.t, os.Mkdir(filepath.Dir(c.filler), 0o700))
	var fs syscall.Statfs_t
	must(c.t, syscall.Statfs(filepath.Dir(c.filler), &fs))
	must(c.t, os.WriteFile(c.filler, make([]byte, int64(fs.Bavail)*fs.Bsize-1<<20), 0o600))
	c.sh("touch /tmp/wedged", "exec", "cache")
	service("mailer", "echo 'no route to the relay'; exit 3", "--restart", "always", "--restart-attempts", "-1")
	c.mustCLI("deploy", "web", "--env", "V=2", "--stable-for", "5s")
	c.mustCLI("app", "pause", "web")
	c.mustCLI("instance", "launch", "--name", "huge", "--type", "NANO", "--node", "light1", "--memory", "2000M", "--queue")
	c.prints("has no", "image", "pull", plantedImage)
	_ = c.nats.Process.Kill()
	c.prints("12 problems", "why") // the ten, and two more silent nodes
}

// card returns the selector of a problem on the first page.
func card(id string) string { return fmt.Sprintf(".problem[data-id=%q]", id) }

// TestConsole_TenProblems plants ten problems, finds each on the first page, and follows its remedy.
func TestConsole_TenProblems(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := newProblemSite(t)
	c.plant()
	b, link := newBrowser(t), c.link()
	b.do(chromedp.Navigate("about:blank"))
	ids := map[string]string{}
	for _, name := range []string{"cache", "mailer", "batch", "huge", "web"} {
		ids[name] = c.idOf(name)
	}
	began := time.Now()
	b.do(chromedp.Navigate(link))
	for id, texts := range map[string][]string{
		"light4":           {"last heartbeat was", "still run: far", "systemctl status muster-agent", "Remove light4"},
		"light2":           {"is full", "du -xhd3", "Drain light2"},
		ids["cache"]:       {"failing", "/tmp/wedged", "Restart cache"},
		ids["mailer"]:      {"has restarted it", "Read the output", "Stop mailer"},
		plantedImage:       {"could not be pulled", "Pull again"},
		"BRAKE":            {"light3, light4, light5", "Release partition protection"},
		"FEED_UNREACHABLE": {"discovery feed is unreachable", "Start NATS on 127.0.0.1"},
		ids["huge"]:        {"2000 are needed", "Terminate huge"},
		ids["batch"]:       {"is stuck", "node has to stop it first", "systemctl restart muster-agent"},
		ids["web"]:         {"is paused", "Resume the rollout", "Roll back to release 1"},
	} {
		b.shows(card(id), texts...)
	}
	took := time.Since(began)
	if t.Logf("all problems are shown after %s", took.Round(time.Millisecond)); took > timeLimit(5*time.Second) {
		t.Error("that is too late")
	}
	if order := evaluate[string](b, `[...document.querySelectorAll(".problem")].map(e => e.classList[2][0]).join("")`); strings.Contains(order, "wc") {
		t.Errorf("a warning comes before a critical problem: %s", order)
	}
	b.await(`![...document.querySelectorAll(".problem h3")].some(e => /[A-Z]{4}|\b(app|svc|i)-\d/.test(e.innerText))`)
	b.inspect("now-troubled")
	c.step("nothing unhealthy is green", b, func(*testing.T) { c.countGreen(b) })
	c.step("the command says the same", b, func(t *testing.T) {
		b.visit("instances/" + ids["huge"])
		said := c.mustCLI("why", "huge")
		for _, reason := range evaluate[[]string](b, `[...document.querySelectorAll(".why .reasons li")].map(e => e.innerText)`) {
			if !strings.Contains(strings.ToLower(said), "because "+strings.ToLower(reason)+"\n") {
				t.Errorf("muster why lacks %q:\n%s", reason, said)
			}
		}
	})
	before := time.Now()
	c.step("remedies", b, func(*testing.T) { c.remedy(b, ids) })
	c.step("the past", b, func(*testing.T) {
		b.visit("?at=" + before.UTC().Format(time.RFC3339Nano))
		b.shows(card("BRAKE"), "light3, light4, light5")
		b.shows(card(ids["huge"]), "2000 are needed")
		b.lacks("main .remedies button")
	})
}

// countGreen compares the colour of every object in the lists with its status and the server's evidence.
func (c *problemSite) countGreen(b *tab) {
	var all map[string]struct {
		Edges []struct {
			Node struct {
				ID, Status, Health, InstanceID string
				Why                            struct{ Evidence *struct{} }
				Conditions                     []struct{ Object string }
			}
		}
	}
	c.ask(&all, `{ apps { edges { node { id status } } }
		nodes { edges { node { id status why { evidence { reason } } conditions { object } } } }
		instances { edges { node { id status why { evidence { reason } } } } }
		services { edges { node { id status health instanceId why { evidence { reason } } } } } }`, nil)
	sick, mailer := map[string]bool{}, c.idOf("mailer")
	for _, list := range all {
		for _, e := range list.Edges {
			o := e.Node
			if o.Status == string(model.Terminated) {
				continue
			}
			whole := slices.ContainsFunc(o.Conditions, func(c struct{ Object string }) bool { return c.Object == "" })
			bad := o.Status != "RUNNING" && o.Status != "HEALTHY" || o.Why.Evidence != nil || whole || o.ID == mailer
			sick[o.ID] = sick[o.ID] || bad
			if bad && o.InstanceID != "" && o.Status != string(model.ServiceStopped) {
				sick[o.InstanceID] = true
			}
		}
	}
	seen, green, unhealthy := 0, 0, 0
	for _, route := range []string{"apps", "nodes", "instances", "services?tab=list"} {
		b.visit(route)
		// The test checks the computed colour, not the name of the class.
		const colours = `Object.fromEntries([...document.querySelectorAll("tr[data-id]")].map(row => {
			const [r, g, b] = getComputedStyle(row.querySelector(".state")).color.match(/\d+/g).map(Number);
			return [row.dataset.id, g > r + 30 && g > b + 30];
		}))`
		for id, isGreen := range evaluate[map[string]bool](b, colours) {
			seen++
			if isGreen {
				green++
			}
			if sick[id] {
				unhealthy++
			}
			if isGreen && sick[id] {
				c.t.Errorf("%s is green on the page %s", id, route)
			}
		}
		b.inspect(strings.ReplaceAll(route, "?tab=", "-") + "-troubled")
	}
	if c.t.Logf("%d objects, %d unhealthy, %d green", seen, unhealthy, green); seen != len(sick) || unhealthy < 12 || green < 5 {
		c.t.Errorf("the API has %d objects", len(sick))
	}
	b.visit("nodes/light4")
	b.shows("tr", "far", "old data")
	b.inspect("node-troubled")
	b.visit("apps/" + c.idOf("web"))
	b.shows(".rollout", "Paused: release 2")
	b.inspect("app-troubled")
}

// remedy presses the button of each problem. Where the remedy is a command, it runs that and does what it finds.
func (c *problemSite) remedy(b *tab, ids map[string]string) {
	b.visit("")
	b.confirm("Restart cache", "is stopped and started again", "Restart cache")
	b.confirm("Stop mailer", "stays stopped", "Stop mailer")
	b.confirm("Terminate huge", ids["huge"], "Terminate huge")
	b.press("Resume the rollout")
	b.confirm("Release partition protection", "light3, light4, light5", "Release partition protection")
	b.lacks(card("BRAKE"))
	b.confirm("Remove light5", "create a new token", "Remove light5")

	layout, _ := ocitest.Layout(c.t, ocitest.Image{Layers: [][]byte{ocitest.Layer(c.t, ocitest.File("hello", "world"))}})
	if out, err := c.beside("skopeo", "copy", "--dest-tls-verify=false", "oci:"+layout, "docker://"+plantedImage).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %s", err, out)
	}
	b.press("Pull again")

	largest, err := c.light[1].on("sh", "-c", b.text(card("light2")+" code")).Output()
	if lines := strings.Split(string(largest), "\n"); err != nil || !strings.HasSuffix(lines[max(len(lines)-3, 0)], "/cores") {
		c.t.Errorf("the command for the full disk does not name the directory: %v: %s", err, largest)
	}
	must(c.t, os.Remove(c.filler))

	verify := strings.Fields(b.text(card("FEED_UNREACHABLE") + " li:last-child code"))[1:]
	c.fails("NATS", verify...)
	c.startFeed()
	b.lacks(card("FEED_UNREACHABLE"))
	c.prints("has no errors", verify...)

	c.light[2].start(c.t, "muster") // these hosts have no systemd
	c.light[3].start(c.t, "muster")
	b.lacks(".problem")
	b.shows(".title", "Nothing is wrong", "1 app")
}
