package netd_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/vishvananda/netns"

	"github.com/muster-cloud/muster/agent/internal/netd"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestMain runs each test in its own process and namespaces. The test binary is also net.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "net" {
		if err := netd.Run(context.Background(), os.Args[2], slog.Default()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	tier.Default(tier.Full, tier.Root)
	os.Exit(isolate.Run(m, isolate.Options{Around: isolate.FindLeaks}))
}

const (
	inside   = "127.0.0.11:53"
	shopDB   = "10.9.255.1"
	blogDB   = "10.9.255.2"
	waitTime = time.Minute
)

// node plays the agent. Its instances are empty network namespaces, named after their projects.
type node struct {
	*netd.Client
	t         testing.TB
	dir, conf string
	stopAgent func()
	log       strings.Builder // to be read after stopAgent

	mu        sync.Mutex
	binary    string
	instances []netd.Instance
	started   []*os.Process
}

func newNode(t testing.TB) *node {
	self, err := os.Executable()
	check(t, err)
	tooLongForASocket := filepath.Join(t.TempDir(), strings.Repeat("n", 120))
	n := &node{t: t, dir: tooLongForASocket, conf: t.TempDir() + "/resolv.conf", binary: self}
	t.Cleanup(func() {
		n.stopAgent()
		for _, p := range n.started {
			_ = p.Kill()
		}
	})
	n.startAgent(self)
	n.Update(&directory.Update{Complete: true, Apps: []*directory.App{app("shop", "db", shopDB), app("blog", "db", blogDB)}})
	return n
}

func app(project, name, address string) *directory.App {
	return &directory.App{ID: project + name, Project: project, Name: name, Address: netip.MustParseAddr(address)}
}

// startAgent runs a client that expects net to run a program.
func (n *node) startAgent(program string) {
	n.Client = netd.NewClient(netd.Options{
		Dir:     n.dir,
		Sources: netd.Sources{Node: n.conf},
		Program: program,
		Start:   n.startNet,
		Logger:  slog.New(slog.NewTextHandler(io.MultiWriter(n.t.Output(), &n.log), nil)),
		Instances: func() []netd.Instance {
			n.mu.Lock()
			defer n.mu.Unlock()
			return slices.Clone(n.instances)
		},
	})
	n.stopAgent = background(n.Run)
}

func background(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() { run(ctx) })
	return func() {
		cancel()
		group.Wait()
	}
}

func (n *node) setBinary(path string) (previous string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	previous, n.binary = n.binary, path
	return previous
}

func (n *node) startNet(context.Context) (*os.Process, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	cmd := exec.Command(n.binary, "net", n.dir)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	own, err := os.FindProcess(cmd.Process.Pid) // the client releases the other handle
	n.started = append(n.started, own)
	return cmd.Process, err
}

func (n *node) newest() *os.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.started[len(n.started)-1]
}

// awaitEnd waits until all threads of a process have ended.
func (n *node) awaitEnd(p *os.Process) {
	n.t.Helper()
	n.until("net has ended", func() bool {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid))
		return err != nil || strings.Contains(string(status), "(zombie)") && strings.Contains(string(status), "Threads:\t1\n")
	})
}

func (n *node) launch(name string, resolvers ...string) {
	n.run("ip netns add " + name + " && ip -n " + name + " link set lo up")
	i := netd.Instance{Machine: name, ID: name, Project: name, Namespace: "/run/netns/" + name, Resolvers: resolvers}
	n.mu.Lock()
	n.instances = append(n.instances, i)
	n.mu.Unlock()
	n.Attach(n.t.Context(), i)
}

func (n *node) run(script string) {
	n.t.Helper()
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// within calls a function in the network of an instance; "": of the node.
func within(instance string, call func() error) error {
	if instance == "" {
		return call()
	}
	return thread.Run(func() error {
		namespace, err := netns.GetFromName(instance)
		if err != nil {
			return err
		}
		if err := errors.Join(netns.Set(namespace), namespace.Close()); err != nil {
			return err
		}
		return call()
	})
}

func connect(instance, network, server string) (conn *dns.Conn, err error) {
	err = within(instance, func() (err error) {
		conn, err = dns.DialTimeout(network, server, waitTime)
		return err
	})
	return conn, err
}

// ask sends one query, and returns the address, the code or the error.
func ask(instance, network, server, name string) string {
	conn, err := connect(instance, network, server)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	client := dns.Client{Timeout: waitTime / 4}
	reply, _, err := client.ExchangeWithConn(new(dns.Msg).SetQuestion(name+".", dns.TypeA), conn)
	switch {
	case err != nil:
		return err.Error()
	case len(reply.Answer) == 0:
		return dns.RcodeToString[reply.Rcode]
	}
	return dns.Field(reply.Answer[0], 1)
}

func (n *node) expect(instance, name, want string) {
	n.t.Helper()
	for _, network := range []string{"udp", "tcp"} {
		if got := ask(instance, network, inside, name); got != want {
			n.t.Errorf("%s in %s over %s: %s, want %s", name, instance, network, got, want)
		}
	}
}

func (n *node) await(instance, name, want string) {
	n.t.Helper()
	n.until(name+" is "+want, func() bool { return ask(instance, "tcp", inside, name) == want }) // UDP would time out
	n.expect(instance, name, want)
}

func (n *node) awaitProblem(text string) {
	n.t.Helper()
	n.until("a condition has "+text, func() bool { return strings.Contains(fmt.Sprint(n.Problems()), text) })
}

// serveResolver runs a name server that has one answer for all names.
func (n *node) serveResolver(instance, address, answer string) {
	var udp net.PacketConn
	var tcp net.Listener
	check(n.t, within(instance, func() (err error) {
		if udp, err = net.ListenPacket("udp", address); err == nil {
			tcp, err = net.Listen("tcp", address)
		}
		return err
	}))
	s := nameserver.New(nameserver.Options{Answer: func(q *dns.Msg) *dns.Msg {
		return nameserver.Reply(q, true, []dns.RR{&dns.A{Hdr: nameserver.Header(q.Question[0].Name, dns.TypeA), A: net.ParseIP(answer)}})
	}})
	n.t.Cleanup(background(func(ctx context.Context) { s.Run(ctx, udp, tcp) }))
}

func (n *node) until(what string, holds func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(waitTime); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			n.t.Fatalf("not within %s: %s; conditions: %v", waitTime, what, n.Problems())
		}
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
