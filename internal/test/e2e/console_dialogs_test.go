package e2e_test

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const counterFile = `name: counter
services:
  store:
    image: minimal
    user: root
    command: httpd -f -p 8080 -h /data
    expose: [8080]
    volumes: ["visits:/data"]
    stop_grace_period: 1s
    mem_limit: 64m
  page:
    image: minimal
    command: sleep 1d
    depends_on: [store]
    stop_grace_period: 1s
    mem_limit: 64m
volumes: {visits: {}}`

// A dialog says what the server would do, offers the consent that a refusal asks for, and does nothing twice. The steps
// share one cluster, in which the project counter and two persistent instances begin on light2.
func TestConsole_Dialogs(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := resourcePages{withConsole(newAppSite(t, 2, "--acme-directory", "none")), newBrowser(t)}
	c.mustCLI("node", "cordon", "light1")
	c.ask(nil, `mutation ($file: String!) { applyCompose(input: {name: "counter", file: $file}) { revision } }`,
		map[string]any{"file": counterFile})
	for _, name := range []string{"dev", "pet"} {
		c.sh(waits, "instance", "launch", "--name", name, "--persistent", "--type", "NANO", "--wait")
	}
	c.awaitReplica("counter/page")
	c.mustCLI("deploy", "counter/store", "--host", "store.internal,port=8080", "--wait")
	c.mustCLI("node", "uncordon", "light1")
	c.b.do(chromedp.Navigate(c.link()))
	c.b.await(`document.querySelector(".shell")`)

	for _, step := range []struct {
		name string
		use  func()
	}{
		{"a lost answer", c.createKeyTwice},
		{"keys that cannot sign in", c.signInWithUselessKeys},
		{"the key of a project", c.useProjectKey},
		{"a server on loopback", c.addNodeOnLoopback},
		{"what pages poll", c.countPolls},
		{"file and random secrets", c.addSecrets},
		{"a job whose name is taken", c.createTakenJob},
		{"the removal of an app", c.removeAppWithJobAndDomain},
		{"the search of changes", c.searchChanges},
		{"a pause of the server", c.pauseServer},
		{"rescue and move", c.rescueAndMove},
		{"the removal of a node", c.declineNodeRemoval},
		{"recovery with empty volumes", c.recoverServingNode},
		{"restores", c.restoreVolume},
		{"a new node of the same name", c.joinBlankNode},
	} {
		c.step(step.name, c.b, func(*testing.T) {
			c.b.visit("") // closes what a failed step has left open
			step.use()
		})
	}
}

func (c resourcePages) awaitReplica(name string) {
	c.t.Helper()
	until(c.t, name+" is ready", func() bool {
		var answer struct{ App struct{ ReadyReplicas int } }
		c.ask(&answer, `query ($id: ID!) { app(id: $id) { readyReplicas } }`, map[string]any{"id": name})
		return answer.App.ReadyReplicas == 1
	})
}

func (c resourcePages) createKeyTwice() {
	c.b.visit("access")
	c.b.press("Create a key")
	c.b.loseNextAnswer("createAccessKey")
	c.submit("Create", "Name", "once", "Valid for days", "7")
	c.b.shows(".modal [role=alert]", "does not answer")
	c.b.press("Create")
	c.b.shows(".modal", "its answer with the secret was lost")
	c.b.shoot("lost-answer")
	c.b.press("Rotate")
	c.b.shows("[role=alertdialog]", "work for another 1h")
	c.b.press("Rotate")
	c.b.shows(".modal", "shown only once")
	c.b.press("Close")

	if keys := c.mustCLI("key", "list"); strings.Count(keys, "once") != 1 {
		c.t.Errorf("want one key with the name once:\n%s", keys)
	}
}

func (c resourcePages) signInWithUselessKeys() {
	var created struct{ CreateAccessKey struct{ Text string } }
	c.ask(&created, `mutation { createAccessKey(input: {name: "registrar", role: REGISTRAR}) { text } }`, nil)
	address, _, _ := strings.Cut(c.link(), "#")
	stranger := resourcePages{c.consoleSite, newBrowser(c.t)}
	stranger.b.do(chromedp.Navigate(address))
	for key, want := range map[string]string{
		created.CreateAccessKey.Text:       "A REGISTRAR key may not read the cluster",
		created.CreateAccessKey.Text + "…": "character that no key has",
	} {
		stranger.b.focus("Access key")
		evaluate[bool](stranger.b, `document.execCommand("insertText", false, %q)`, key)
		stranger.b.press("Sign in")
		stranger.b.shows("[role=alert]", want)
	}
}

// useProjectKey creates the key as docs/guides/teams.md does.
func (c resourcePages) useProjectKey() {
	output := c.mustCLI("key", "create", "ci", "--project", "counter")
	file := filepath.Join(c.t.TempDir(), "key")
	must(c.t, os.WriteFile(file, regexp.MustCompile(`muster_\S+`).Find([]byte(output)), 0o600))
	says(c.t, c.mustCLI("exec", "counter/page", "--key-file", file, "--", "echo", "inside"), "inside")

	b := newBrowser(c.t)
	b.do(chromedp.Navigate(c.link("--key-file", file)))
	b.shows(".account", "only counter")
	b.visit("apps/" + c.idOf("counter/page"))
	b.confirm("Restart counter/page", "page-1", "Restart")
	b.shows(".toast", "accepted")
}

func (c resourcePages) addNodeOnLoopback() {
	const host = 1 // where nothing else listens on the server's port
	dir := c.t.TempDir()
	server := c.net.start(host, c.log, "server", "--data-dir", dir)
	defer func() { _ = server.Process.Kill() }()
	key, tunnel := firstKey(c.t, dir), openTunnel(c.t, c.net.transport(host))
	b := newBrowser(c.t)
	until(c.t, "the server answers", func() bool { return chromedp.Do(b.ctx, chromedp.Navigate(tunnel.url)) == nil })
	b.fill("Access key", key)
	b.press("Sign in", "Nodes", "Add a node")

	b.shows(".modal", "Other machines cannot reach this server", "MUSTER_LISTEN")
	b.lacks(".modal input")
	b.shoot("join-on-loopback")
}

// countPolls watches two pages for a few seconds each. Neither may keep reading a list of the whole cluster.
func (c resourcePages) countPolls() {
	const record = `new Promise(done => {
		const [real, sent] = [fetch, []];
		window.fetch = (url, request) => (sent.push(request.body), real(url, request));
		location.hash = %q;
		setTimeout(() => { window.fetch = real; done(sent.filter(body => body.includes(%q))) }, 7000);
	})`
	if lists := evaluate[[]string](c.b, record, "#/hosts", "query HostList"); len(lists) == 0 || len(lists) > 2 {
		c.t.Errorf("the page of domains has read them %d times, want 1 or 2", len(lists))
	}
	polls := evaluate[[]string](c.b, record, "#/projects/counter", "query HomeApps")
	if len(polls) == 0 {
		c.t.Error("the page of the project has read no traffic")
	}
	for _, poll := range polls {
		says(c.t, poll, `"project":"counter"`)
	}
}

func (c resourcePages) addSecrets() {
	const binary = "two\nlines \xff\x01"
	file := filepath.Join(c.t.TempDir(), "secret")
	must(c.t, os.WriteFile(file, []byte(binary), 0o600))
	c.b.visit("secrets")
	c.b.press("Add secret")
	c.b.choose("Source", "File")
	c.b.do(chromedp.SetUploadFiles(".modal [type=file]", []string{file}))
	c.submit("Save", "Name", "from-file")
	c.b.lacks(".modal")
	c.b.press("Add secret")
	c.b.choose("Source", "Random, 64 digits")
	c.submit("Save", "Name", "random")
	c.b.lacks(".modal")

	c.sh(waits, append([]string{"deploy", "reader", "--wait", "--node", "light1", "--secret", "from-file", "--secret", "random"}, small...)...)
	says(c.t, c.in("reader", "base64 /run/secrets/from-file"), "dHdvCmxpbmVzIP8B")
	says(c.t, c.in("reader", "wc -c </run/secrets/random"), "64")
}

func (c resourcePages) createTakenJob() {
	tree := c.t.TempDir()
	command(c.t, "install", "-D", "/bin/true", tree+"/usr/bin/true")
	c.mustCLI("image", "import", "tools", tree)
	c.mustCLI("job", "create", "report", "--image", "tools", "--", "true", "first")
	c.b.visit("images")
	c.b.shows("tr[data-id=tools]", "Job report")

	c.b.visit("jobs")
	c.b.press("Create job")
	c.submit("Create", "Name", "report", "Command", "true second", "Image", "tools")
	c.b.shows(".modal", "The job report exists: choose another name, or change its settings")
	c.b.inspect("taken-job")
	c.b.press("Cancel")
	says(c.t, c.mustCLI("job", "show", "report"), "first")
}

func (c resourcePages) removeAppWithJobAndDomain() {
	c.mustCLI("deploy", "blog", "--replicas", "0", "--host", "blog.internal,port=80", "--", "serve")
	c.mustCLI("job", "create", "tidy", "--app", "blog", "--", "true")
	c.b.visit("hosts")
	c.b.shows("[aria-label=certificates]", "blog.internal")
	c.b.visit("apps/blog")
	c.b.press("More actions", "Remove blog")
	c.b.shows("[role=alertdialog]", "domains are removed: blog.internal", "deleted with their history: tidy")
	c.b.inspect("remove-app")
	c.b.press("Remove")
	c.b.shows("main", "does not exist, or no longer")

	c.b.visit("hosts")
	c.b.shows("[aria-label=certificates]", "store.internal")
	c.b.await(`!document.querySelector("main").innerText.includes("blog.internal")`)
}

func (c resourcePages) searchChanges() {
	c.mustCLI("service", "register", "shop", "http://127.0.0.1:1/")
	c.b.visit("changes?text=failing")
	c.b.shows("tr", "service shop Failing")
	c.b.visit("changes?text=shop")
	c.b.shows("tr", "connection refused")
	c.b.shoot("outage")
}

func (c resourcePages) rescueAndMove() {
	c.mustCLI("exec", "dev", "--", "sh", "-c", "echo saved >/note")
	c.b.visit("instances/" + c.idOf("dev"))
	c.b.press("More actions", "Move")
	c.b.shows(".modal", "copied while it runs")
	c.b.inspect("move")
	c.b.press("Move")
	c.b.lacks(".modal")
	c.b.shows(".facts", "light1")
	c.b.shows(state("Running"))
	until(c.t, "the move has ended", func() bool { return !strings.Contains(c.mustCLI("operations"), "dev") })
	says(c.t, c.mustCLI("exec", "dev", "--", "cat", "/note"), "saved")

	c.b.press("More actions")
	c.b.confirm("Rescue dev", "started once without its init", "Rescue")
	until(c.t, "dev runs without its command", func() bool {
		processes, err := c.cli("exec", "dev", "--", "sh", "-c", "cat /note /proc/[0-9]*/cmdline")
		return err == nil && strings.Contains(processes, "saved") && !strings.Contains(processes, "TERM")
	})
}

func (c resourcePages) declineNodeRemoval() {
	c.b.visit("nodes/light2")
	c.b.press("Drain")
	c.b.shows(".modal tr", "counter/store-1", "counter/page-1")
	c.b.shoot("drain-with-projects")
	c.b.press("Cancel", "Remove light2")
	c.b.shows("[role=alertdialog]", "loses the data in these volumes: counter.visits", "counter/store-1, pet",
		"removed at once, because these replicas cannot move: counter/store-1")
	c.b.inspect("remove-node")
	c.b.press("Remove")
	c.b.shows(".app-warnings", "counter.visits", "counter/store-1")
	c.b.shoot("remove-node-risk")
	c.b.press("Cancel")
	c.b.shows(".modal [role=alert]", "Nothing has changed")
	c.b.press("Cancel")
	c.b.shows(state("Healthy"))
}

func (c resourcePages) recoverServingNode() {
	c.in("counter/store", "echo lost >/data/index.html")
	c.light[1].stop() // its instances keep running
	c.b.visit("nodes/light2")
	c.b.press("Recover")
	c.b.shows(".modal tr", "counter.visits None")
	c.b.toggle("Let volumes without a backup start empty")
	c.b.focus("Recover")
	c.b.inspect("recover")
	c.b.press("Recover")
	c.b.shows(".app-warnings", "To avoid that")
	c.b.shoot("recover-risk")
	c.b.acceptRisk("still serves without its agent")
	c.b.lacks(".modal")

	until(c.t, "the store runs on light1 with an empty volume", func() bool {
		files, err := c.cli("exec", "counter/store", "--", "ls", "/data")
		return err == nil && !strings.Contains(files, "index.html")
	})
}

func (c resourcePages) joinBlankNode() {
	lost := c.light[1]
	testproc.SignalAll(lost.processes(), syscall.SIGKILL)
	c.mustCLI("node", "remove", "light2", "--force")
	c.b.visit("nodes/light2")
	c.b.confirm("Forget light2", "stay lost until you recover them: pet", "Forget")

	original := lost.state
	lost.state, lost.join = filepath.Join(c.dir, "blank"), c.invite()
	command(c.t, "muster", "image", "build-minimal", "--state-dir", lost.state)
	lost.start(c.t, "muster")
	c.b.shows(state("Healthy"))
	c.b.shows("main", "Nothing runs here")
	c.b.visit("instances")
	c.b.shows("tr", "pet Lost")

	// Only an agent with the original state can remove what the killed instances have left on this machine.
	lost.stop()
	c.mustCLI("node", "remove", "light2", "--force")
	c.mustCLI("node", "forget", "light2")
	lost.state, lost.join = original, c.invite()
	lost.start(c.t, "muster")
	c.b.visit("nodes/light2")
	c.b.shows(state("Healthy"))
	c.b.shows("tr", "pet")
}

func (c resourcePages) restoreVolume() {
	c.awaitReplica("counter/store")
	c.mustCLI("exec", "counter/store", "--", "sh", "-c", "echo saved >/data/index.html")
	_, _ = c.cli("backup", "setup", filepath.Join(c.dir, "backups")) // its first backup lacks the volume of the lost node
	c.backUp("counter.visits")
	c.mustCLI("volume", "create", "taken")
	c.mustCLI("exec", "counter/store", "--", "sh", "-c", "echo damaged >/data/index.html")

	c.b.visit("data")
	c.b.press("Restore counter.visits")
	c.submit("Restore", "Name of the new volume", "taken")
	c.b.shows(".modal [role=alert]", "The volume taken exists")
	c.b.press("Replace the present data instead")
	c.b.shows("[role=alertdialog]", "data is in place: counter/page, counter/store")
	c.b.inspect("replace-data")
	c.b.press("Replace")
	c.b.shows(".toast", "is in place")
	c.awaitReplica("counter/store")
	says(c.t, c.mustCLI("exec", "counter/store", "--", "sh", "-c", "cat /data/index.html"), "saved")
}

// pauseServer stops the server during the outage of shop. The bar must not count that time as downtime. The
// outage must be young, because the bar rounds a longer one down to whole minutes.
func (c resourcePages) pauseServer() {
	c.mustCLI("alert", "add", "hook", "http://127.0.0.1:1/", "--after", "1h")
	c.killServer()
	time.Sleep(15 * time.Second)
	c.startServerAgain()
	c.b.visit("services")
	c.b.press("shop")
	c.b.shows(".facts", "Not observed")
	c.b.shoot("uptime")

	const bar = `(async () => {
		const bar = document.querySelector("[role=slider].uptime-bar");
		const seconds = { h: 3600, m: 60, s: 1 };
		const downtime = [...document.querySelectorAll("dt")].find(e => e.innerText === "Downtime").nextSibling.innerText;
		let difference = -[...downtime.matchAll(/([\d.]+)([hms])/g)].reduce((sum, m) => sum + m[1] * seconds[m[2]], 0);
		for (let k = 0; k <= bar.ariaValueMax; k++) {
			bar.dispatchEvent(new KeyboardEvent("keydown", { key: k ? "ArrowRight" : "Home", bubbles: true }));
			await new Promise(requestAnimationFrame);
			const [, amount = 0, unit = "s"] = /down for (\d+) ([ms])/.exec(bar.ariaValueText) ?? [];
			difference += amount * seconds[unit];
		}
		return difference;
	})()`
	if difference := evaluate[float64](c.b, bar); math.Abs(difference) > 10 {
		c.t.Errorf("the downtime in the bar differs from the figure by %.0f s:\n%s", difference, c.b.text("main"))
	}
	c.b.visit("alerts")
	c.b.shows("td", "None since the server started")
}
