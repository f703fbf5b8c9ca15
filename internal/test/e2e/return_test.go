package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// twoMachines is a server with an agent beside it, as one machine begins, and a second machine. Everything is asked over
// the command line, on the server's machine.
type twoMachines struct {
	*gated
	server *exec.Cmd
}

// listen starts the server, or restarts it.
func (g *twoMachines) listen(args ...string) {
	g.t.Helper()
	if g.server != nil {
		_ = g.server.Process.Signal(syscall.SIGTERM)
		_ = g.server.Wait()
	}
	g.server = g.net.start(hostServer, g.log, append([]string{"server", "--data-dir", filepath.Join(g.dir, "server"), "--heartbeat-interval", "1s"}, args...)...)
	until(g.t, "the server answers", func() bool { return g.net.command(hostServer, "node", "list").Run() == nil })
}

// agent starts that of a machine, which has an image.
func (g *twoMachines) agent(k int, more ...string) *exec.Cmd {
	g.t.Helper()
	args := g.agentArgs(k, more...)
	_ = g.net.command(k, "image", "build-minimal", "--state-dir", args[2]).Run() // it may be there already
	return g.net.start(k, g.log, args...)
}

func (g *twoMachines) muster(args ...string) string {
	g.t.Helper()
	out, err := g.net.command(hostServer, args...).Output()
	if err != nil {
		said := ""
		if exit, ok := err.(*exec.ExitError); ok {
			said = string(exit.Stderr)
		}
		g.t.Fatalf("muster %s: %v: %s", strings.Join(args, " "), err, said)
	}
	return string(out)
}

// deploy has a node serve something that is registered, and returns its instance.
func (g *twoMachines) deploy(node int, name string) named {
	g.t.Helper()
	g.muster("service", "deploy", name, "--type", "NANO", "--node", fmt.Sprint("node", node), "--port", "8080", "--publish", "30080",
		"--check", "kind=tcp interval=1s", "--register", "cluster=main,protocol=http", "--wait", "--", "httpd", "-f", "-p", "8080")
	for _, i := range g.instances() {
		if i.Name == name {
			return i
		}
	}
	g.t.Fatalf("%s has no instance", name)
	return named{}
}

// named is an instance with its name.
type named struct {
	shown
	Name string
}

func (g *twoMachines) instances() (all []named) {
	g.t.Helper()
	if err := json.Unmarshal([]byte(g.muster("instance", "list", "-o", "json")), &all); err != nil {
		g.t.Fatal(err)
	}
	return all
}

// reached waits until a service is registered at an address, and its node moved there by one change.
func (g *twoMachines) reached(node int, name, from, to string) {
	g.t.Helper()
	until(g.t, name+" is registered at "+to, func() bool {
		out := g.muster("registration", "query")
		return strings.Contains(out, to+":30080") && !strings.Contains(out, from+":30080")
	})
	var answer struct{ Changes []struct{ Reason string } }
	check(g.t, json.Unmarshal([]byte(g.muster("why", fmt.Sprint("node", node), "-o", "json")), &answer))
	why := fmt.Sprint(answer.Changes)
	if n := strings.Count(why, "its address changed from "+from+" to "+to); n != 1 {
		g.t.Errorf("its move from %s to %s is %d changes:\n%s", from, to, n, why)
	}
}

// staysWhileServerIsDown stops the server for some heartbeats of the node beside it. The node keeps its address.
func (g *twoMachines) staysWhileServerIsDown() {
	g.t.Helper()
	logged := func(text string) int {
		log, err := os.ReadFile(g.log.Name())
		if err != nil {
			g.t.Fatal(err)
		}
		return strings.Count(string(log), text)
	}
	const move, missed = "the node's address changed", "a heartbeat failed"
	moves, misses := logged(move), logged(missed)
	_ = g.server.Process.Signal(syscall.SIGTERM)
	_ = g.server.Wait()
	until(g.t, "the node misses the server", func() bool { return logged(missed) >= misses+3 || logged(move) > moves })
	g.listen("--listen", "0.0.0.0:9000")
	if n := logged(move) - moves; n != 0 {
		g.t.Errorf("while the server was down the node moved %d times", n)
	}
}

func (g *twoMachines) same(before named) {
	g.t.Helper()
	for _, i := range g.instances() {
		if i.Machine == before.Machine && i.Status == string(model.Running) && i.PID != nil && *i.PID == *before.PID {
			return
		}
	}
	g.t.Errorf("%s is not as it was: %+v", before.Machine, g.instances())
}

func (g *twoMachines) uid(node int) (uid string) {
	g.t.Helper()
	var n struct{ UID string }
	if err := json.Unmarshal([]byte(g.muster("node", "show", fmt.Sprint("node", node), "-o", "json")), &n); err != nil {
		g.t.Fatal(err)
	}
	return n.UID
}

// TestGrow has one machine become two, as the installation page says: the server listens on loopback at first, and for a
// second machine later. Then that one's address changes, and it is removed and taken back. What runs keeps its process.
func TestGrow(t *testing.T) {
	g := &twoMachines{gated: newGated(t)}
	g.listen()
	g.agent(hostServer, "--log-level", "DEBUG")
	until(t, "the first node is there", func() bool { return strings.Contains(g.muster("node", "list"), "HEALTHY") })
	first, uid := g.deploy(hostServer, "one"), g.uid(hostServer)
	if said, _ := g.net.command(hostServer, "token", "create").CombinedOutput(); !strings.Contains(string(said), "--listen 0.0.0.0:9000") {
		t.Errorf("with a server that only this machine reaches, a token comes with %q", said)
	}

	g.listen("--listen", "0.0.0.0:9000")
	g.reached(hostServer, "one", "127.0.0.1", addressOf(hostServer))
	g.same(first)
	if now := g.uid(hostServer); now != uid {
		t.Errorf("the first node was %s, and is %s", uid, now)
	}
	g.staysWhileServerIsDown()

	second := g.agent(hostNodeA, g.join()...)
	until(t, "the second node is there", func() bool { return strings.Contains(g.muster("node", "list"), addressOf(hostNodeA)) })
	other := g.deploy(hostNodeA, "two")
	const moved = "10.77.0.99"
	command(t, "ip", "-n", g.net.host(hostNodeA), "addr", "del", addressOf(hostNodeA)+"/24", "dev", "eth0")
	command(t, "ip", "-n", g.net.host(hostNodeA), "addr", "add", moved+"/24", "dev", "eth0")
	g.reached(hostNodeA, "two", addressOf(hostNodeA), moved)
	g.same(other)
	until(t, "the route to its instances follows", func() bool {
		return strings.Contains(command(t, "ip", "-n", g.net.host(hostServer), "route", "show", "proto", "213"), "via "+moved)
	})

	g.takenBack(second, other)
	g.listen("--listen", "127.0.0.1:9100")
	g.reached(hostServer, "one", addressOf(hostServer), "127.0.0.1")
	g.same(first)
}

// join returns the --join argument of a new token.
func (g *twoMachines) join() []string {
	g.t.Helper()
	words := strings.Fields(g.muster("token", "create"))
	if len(words) != 4 || !strings.HasSuffix(words[3], "@"+addressOf(hostServer)+":9000") {
		g.t.Fatalf("to join there is %q", words)
	}
	return words[2:]
}

// takenBack removes the second node, and lets it in again as its agent says.
func (g *twoMachines) takenBack(agent *exec.Cmd, runs named) {
	g.t.Helper()
	g.muster("node", "remove", fmt.Sprint("node", hostNodeA), "--acknowledge", "NODE_IN_USE")
	_ = agent.Wait()
	log, err := os.ReadFile(g.log.Name())
	remedy := regexp.MustCompile(`run muster (node forget n-[0-9a-f]+), then muster token create`).FindSubmatch(log)
	if err != nil || remedy == nil {
		g.t.Fatal("the agent does not say how its node is taken back", err)
	}
	g.muster(strings.Fields(string(remedy[1]))...)
	agent = g.agent(hostNodeA, g.join()...)
	found := ""
	until(g.t, "what runs there is found", func() bool {
		for _, i := range g.instances() {
			if i.Machine == runs.Machine && i.Status == string(model.Unknown) {
				found = i.ID
			}
		}
		return found != ""
	})
	g.muster("instance", "adopt", found)
	g.same(runs)

	_ = agent.Process.Signal(syscall.SIGTERM)
	_ = agent.Wait()
	g.muster("node", "forget", fmt.Sprint("node", hostNodeA), "--acknowledge", "NODE_IN_USE") // at once
}
