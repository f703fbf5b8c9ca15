package e2e_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/ssetest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const checkoutAPI = "http://127.0.0.1:9000/graphql"

// TestManual_README runs the commands and GraphQL operations of the README, and then the tabs of the playground.
func TestManual_README(t *testing.T) {
	tier.Require(t, tier.Quick, tier.Root, "systemd-nspawn", "busybox", "nft", "curl")
	c := followPage(t, "README.md")
	c.repeatStoryAfterRestart()
	c.endStory()
	c.playground().runTabs((*playground).deploy)
}

// TestManual_READMEOnASimulatedNode runs the README's story, as printed, on the server and the node that the manual
// recommends for the tests of other programs.
func TestManual_READMEOnASimulatedNode(t *testing.T) {
	c := openCheckout(t)
	c.openTerminal("server", "bin/muster server --data-dir .muster/server --listen 127.0.0.1:9000 --acme-directory none")
	c.awaitText("curl -fs 127.0.0.1:9000/readyz && echo ready", "ready")
	t.Setenv("MUSTER_SERVER", "http://127.0.0.1:9000")
	t.Setenv("MUSTER_KEY", c.key())
	c.openTerminal("sim", "bin/muster sim --nodes 1 --instances 0")
	c.awaitText("bin/muster node list --status healthy", "sim-")

	c.runBlocks(readmeStory(t))
	c.awaitText("bin/muster instance logs play-box", "it runs no program")
	c.endStory()
}

// readmeStory returns the README's section "Launch, register, watch", from its first GraphQL operation on.
func readmeStory(t *testing.T) string {
	readme, err := os.ReadFile("../../../README.md")
	check(t, err)
	story := regexp.MustCompile("(?s)```graphql\n.*?\n## ").FindString(string(readme))
	says(t, story, "reportCheck")
	return story
}

// repeatStoryAfterRestart ends `make run`, starts it again, and runs the tabs on what the README's story has left.
func (c *checkout) repeatStoryAfterRestart() {
	c.interrupt()
	clear(c.terminals)
	c.runCommand(pageCommand{command: "make run"})
	p := c.playground()
	c.events, _ = p.watch("")
	c.events.Await("SYNCED")
	says(c.t, p.run("launch", "Launch"), `"status":"RUNNING"`)
	p.run("register", "Register")
	p.run("report", "Report")
	p.awaitFeed("play-api", true)
	p.run("report", "ReportCritical")
}

// endStory checks what the README's story has left, and removes it.
func (c *checkout) endStory() {
	p := c.playground()
	p.awaitFeed("play-api", false)
	says(c.t, c.post(`{ service(id: "play-api") { node { instances { edges { node {
		services(first: 2) { edges { node { name instance { name node { status } } } } } } } } } } }`),
		`{"name":"play-api","instance":{"name":"play-box","node":{"status":"HEALTHY"}}}`)
	// A program may report before the agent has heard of its service.
	c.post(`mutation {
		registerService(input: {instanceId: "play-box", name: "eager", checks: [{name: "a", kind: TTL}]}) { revision }
		reportCheck(input: {serviceId: "eager", check: "a", status: OK}) { service { id } } }`)
	p.run("launch", "Terminate")
	c.events.Await(`"name":"play-box"`, `"status":"TERMINATED"`)
}

// TestManual_FirstApp runs the commands of the first page, with a local registry for Docker Hub. TestLaptop runs those
// of the other four.
func TestManual_FirstApp(t *testing.T) {
	serveDockerHub(t)
	followPage(t, "docs/start/try.md")
}

var fencedBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")

// pageCommand is a command of a page, with the output that the page shows.
type pageCommand struct{ command, output string }

// commandsOf splits a block of the language sh or console.
func commandsOf(language, block string) (all []pageCommand) {
	for line := range strings.Lines(strings.ReplaceAll(block, "\\\n", "")) {
		if text, found := strings.CutPrefix(line, "# "); found || language == "sh" {
			text, _, _ = strings.Cut(text, "  # ")
			all = append(all, pageCommand{command: strings.TrimSpace(text)})
		} else {
			all[len(all)-1].output += line
		}
	}
	return all
}

// checkout is a directory with the program and the examples, in which a reader types commands.
type checkout struct {
	t         *testing.T
	dir       string
	terminals map[string]string // the output files of the commands that keep running
	events    *ssetest.Stream   // of the page's subscription
	interrupt func()            // ends the newest command that keeps running
}

func followPage(t *testing.T, page string) *checkout {
	text, err := os.ReadFile("../../../" + page)
	check(t, err)
	c := newCheckout(t)
	c.runBlocks(string(text))
	return c
}

// newCheckout returns a checkout in which `make run` starts real instances. They are killed at the end of the test.
func newCheckout(t *testing.T) *checkout {
	c := &checkout{t: t, dir: t.TempDir(), terminals: map[string]string{}}
	command(t, "sh", "-ec", `mkdir "$0/bin"; ln -s "$(command -v muster)" "$0/bin"; cp -r ../../../examples "$0"`, c.dir)
	prefix := fmt.Sprint(networkPrefix, os.Getpid())
	t.Cleanup(func() { // instances outlive `make run`
		signalAll(processTree(func(p process) bool { return strings.Contains(p.command, c.dir) }), syscall.SIGKILL)
		sweepGroups(prefix)
	})
	for name, value := range map[string]string{"CGROUP_PREFIX": prefix, "ID": "vm", "CPUS": "2"} {
		t.Setenv("MUSTER_"+name, value)
	}
	return c
}

// runBlocks runs the code blocks of a page. A block of JSON has events that its subscription must deliver, and one of
// YAML is the file that the page tells its reader to write.
func (c *checkout) runBlocks(page string) {
	for _, block := range fencedBlock.FindAllStringSubmatch(page, -1) {
		switch language, body := block[1], block[2]; {
		case language == "sh" || language == "console":
			for _, e := range commandsOf(language, body) {
				c.runCommand(e)
			}
		case strings.HasPrefix(body, "subscription"):
			c.subscribe(body)
		case language == "graphql":
			c.post(body)
		case language == "json":
			for event := range strings.Lines(body) {
				c.expectEvent(strings.TrimSpace(event))
			}
		case language == "yaml":
			name := regexp.MustCompile("`(\\S+\\.yaml)`").FindStringSubmatch(page)[1]
			check(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(body), 0o600))
		case language == "ini": // see runUnit
		default:
			c.t.Fatalf("the test cannot run this block:\n%s", body)
		}
	}
}

var nameInEvent = regexp.MustCompile(`"name":"[^"]*"`)

// expectEvent requires that the next event about the same object is the one that a page shows. "…" stands for any text.
func (c *checkout) expectEvent(shown string) {
	got := c.events.Await(nameInEvent.FindString(shown)).Data
	for part := range strings.SplitSeq(shown, "…") {
		if !strings.Contains(got, part) {
			c.t.Fatalf("the next event is %s, but the page shows %s", got, shown)
		}
	}
}

func (c *checkout) runCommand(e pageCommand) {
	c.t.Log("#", e.command)
	switch e.command {
	case "make test": // which runs this test
	case "make run":
		c.startCluster()
		c.awaitOutput(e, "Ctrl-C stops it")
	default:
		err := c.tryCommand(e)
		if err != nil && looksAtState.MatchString(e.command) { // a reader types more slowly than the state settles
			poll(func() bool { err = c.tryCommand(e); return err == nil })
		}
		check(c.t, err)
	}
}

var looksAtState = regexp.MustCompile(`^bin/muster (why|logs|ps)|^curl .*/graphql`)

// tryCommand runs a command. It must print the lines of the page, and fail only if one of them is an error.
func (c *checkout) tryCommand(e pageCommand) error {
	process := exec.Command("bash", "-c", e.command)
	process.Dir = c.dir
	out, err := process.CombinedOutput()
	fails := strings.Contains("\n"+e.output, "\nmuster: ")
	if missing := missingLine(string(out), e.output); missing != "" || fails != (err != nil) {
		return fmt.Errorf("%s ended with %v, and lacks the line %q:\n%s", e.command, err, missing, out)
	}
	return nil
}

// startCluster runs the last line of the recipe of `make run`, whose other lines install and build.
func (c *checkout) startCluster() {
	if len(c.terminals) > 0 {
		return
	}
	makefile, err := os.ReadFile("../../../Makefile")
	check(c.t, err)
	recipe := regexp.MustCompile(`(?s)\nrun:.*?@exec \$\(BIN\)(.*?)\n`).FindSubmatch(makefile)
	c.openTerminal("make run", "bin/muster"+string(recipe[1]))
}

func (c *checkout) openTerminal(name, line string) {
	out := newLogs(c.t)
	words := strings.Fields(line)
	process := exec.Command(words[0], words[1:]...)
	process.Dir = c.dir
	process.Stdout = out
	process.Stderr = out
	check(c.t, process.Start())
	c.terminals[name] = out.Name()
	c.interrupt = func() {
		_ = process.Process.Signal(os.Interrupt)
		_ = process.Wait()
	}
	c.t.Cleanup(c.interrupt)
}

// awaitOutput waits until a command that keeps running has printed the lines of the page, and a text.
func (c *checkout) awaitOutput(e pageCommand, text string) {
	var missing string
	if !poll(func() bool {
		out, _ := os.ReadFile(c.terminals[e.command])
		missing = missingLine(string(out), e.output)
		return missing == "" && strings.Contains(string(out), text)
	}) {
		c.t.Fatalf("%s does not print %q and %q", e.command, missing, text)
	}
}

var (
	// varying matches the words that differ between runs: those with a number, a path, a user or a secret.
	varying = regexp.MustCompile(`\S*[0-9/@…]\S*`)
	// transient matches the lines of states that a command may skip.
	transient = regexp.MustCompile(`PROVISIONING|PENDING|DEPLOYING`)
)

// missingLine returns the first line of a page that the output lacks, or "".
func missingLine(output, page string) string {
	normalize := func(text string) string {
		text = strings.ReplaceAll(text, `,"`, `, "`) // a line of JSON would be one word
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "")), " ")
	}
	output = normalize(output)
	for line := range strings.Lines(page) {
		if !transient.MatchString(line) && !strings.Contains(output, normalize(line)) {
			return line
		}
	}
	return ""
}

func (c *checkout) key() string { return firstKey(c.t, filepath.Join(c.dir, ".muster/server")) }

func (c *checkout) post(document string) string {
	process := exec.Command("graphql", document)
	process.Env = append(os.Environ(), "MUSTER_SERVER=http://127.0.0.1:9000", "MUSTER_KEY="+c.key())
	out, err := process.CombinedOutput()
	if err != nil || !bytes.HasPrefix(out, []byte(`200 {"data":`)) || bytes.Contains(out, []byte(`"errors"`)) {
		c.t.Fatalf("%s: %v: %s", document, err, out)
	}
	return string(out)
}

func (c *checkout) subscribe(document string) {
	c.events = ssetest.Open(c.t, http.DefaultClient, checkoutAPI, document, "Authorization", "Bearer "+c.key())
	c.events.Await("SYNCED")
}

// serveDockerHub runs a registry with this machine's nginx, and makes muster and buildah use it for Docker Hub.
func serveDockerHub(t *testing.T) {
	const address = "127.0.0.1:5000"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"config.yml":      "version: 0.1\nstorage: {inmemory: {}}\nhttp: {addr: '" + address + "'}\n",
		"registries.conf": "[[registry]]\nprefix = 'docker.io/library'\nlocation = '" + address + "'\ninsecure = true\n",
		"storage.conf":    fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", dir),
	} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	t.Setenv("MUSTER_DEFAULT_REGISTRY", address)
	t.Setenv("DOCKER_HOST", "unix://"+dir+"/none") // a Docker daemon would ask the real Docker Hub
	t.Setenv("CONTAINERS_REGISTRIES_CONF", dir+"/registries.conf")
	t.Setenv("CONTAINERS_STORAGE_CONF", dir+"/storage.conf")
	registry := exec.Command("docker-registry", "serve", dir+"/config.yml")
	check(t, registry.Start())
	t.Cleanup(func() { killProcess(registry) })
	until(t, "the registry listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	command(t, "skopeo", "copy", "--dest-tls-verify=false", "oci:"+nginxLayout(t), "docker://"+address+"/nginx")
}

// nginxLayout returns an OCI layout with the paths, port and command of the official image.
func nginxLayout(t *testing.T) string {
	root := t.TempDir()
	copyInto(t, root, "/usr/sbin/nginx")
	command(t, "sh", "-ec", `cd "$0"; chmod 755 .; mkdir -p etc/nginx var/lib/nginx var/log/nginx usr/share/nginx/html
for dir in lib lib64; do test -e $dir || ln -s usr/$dir $dir; done
echo nginx:x:101:101::/:/bin/false >etc/passwd; echo nginx:x:101: >etc/group
echo '<title>Welcome to nginx!</title>' >usr/share/nginx/html/index.html
echo 'user nginx; events {} http { server { listen 80; root /usr/share/nginx/html; } }' >etc/nginx/nginx.conf`, root)
	dir, _ := ocitest.Layout(t, ocitest.Image{
		Layers: [][]byte{[]byte(command(t, "tar", "-C", root, "-cf", "-", "."))},
		Config: map[string]any{
			"Cmd":          []string{"nginx", "-g", "daemon off;"},
			"ExposedPorts": map[string]any{"80/tcp": nil},
			"StopSignal":   "SIGQUIT",
		},
	})
	return dir
}
