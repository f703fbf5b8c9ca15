package e2e_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netns"

	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/testproc"
)

// hostServer is the number of the server's host.
const hostServer = 0

// network is a switch with hosts on it, each a network namespace, whose links can
// be cut. All is gone at the end of the test.
type network struct {
	t  testing.TB
	id string // the namespace of the switch; the hosts' have a number behind it
}

// newNetwork makes a network with a server and so many agents.
func newNetwork(t testing.TB, agents int) *network {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("this test makes networks: run it as root")
	}
	n := &network{t: t, id: fmt.Sprintf("%s%d-%08x", testproc.Prefix, os.Getpid(), rand.Uint32())} // tests may overlap
	t.Cleanup(func() {
		for _, path := range namespaces(n.id) {
			_ = exec.Command("ip", "netns", "del", filepath.Base(path)).Run()
		}
		if left := namespaces(n.id); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
	command(t, "ip", "netns", "add", n.id)
	command(t, "ip", "-n", n.id, "link", "add", "switch", "type", "bridge")
	command(t, "ip", "-n", n.id, "link", "set", "switch", "up")
	for k := range agents + 1 {
		host := n.host(k)
		command(t, "ip", "netns", "add", host)
		command(t, "ip", "-n", n.id, "link", "add", port(k), "type", "veth", "peer", "name", "eth0", "netns", host)
		command(t, "ip", "-n", n.id, "link", "set", port(k), "master", "switch", "up")
		command(t, "ip", "-n", host, "link", "set", "lo", "up")
		command(t, "ip", "-n", host, "addr", "add", addressOf(k)+"/24", "dev", "eth0")
		command(t, "ip", "-n", host, "link", "set", "eth0", "up")
	}
	return n
}

func namespaces(prefix string) []string {
	all, _ := filepath.Glob("/run/netns/" + prefix + "*")
	return all
}

func (n *network) host(k int) string { return fmt.Sprint(n.id, "-", k) }

func port(k int) string { return fmt.Sprint("port", k) }

func addressOf(k int) string { return fmt.Sprint("10.77.0.", k+1) }

// link sets a host's link "up" or "down", at the switch.
func (n *network) link(t *testing.T, k int, state string) {
	t.Helper()
	command(t, "ip", "-n", n.id, "link", "set", port(k), state)
}

// command makes a muster command that runs on a host.
func (n *network) command(k int, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=/run/netns/" + n.host(k), "muster"}, args...)...)
}

// start starts muster on a host; it is killed at the end of the test.
func (n *network) start(k int, logs *os.File, args ...string) *exec.Cmd {
	n.t.Helper()
	process := n.command(k, args...)
	process.Stdout, process.Stderr = logs, logs
	process.Env = append(os.Environ(), "TMPDIR="+n.t.TempDir()) // what is killed cannot tidy up
	if err := process.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		_ = process.Process.Kill()
		_ = process.Wait()
	})
	return process
}

// transport connects from a host.
func (n *network) transport(k int) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		return n.dial(ctx, k, network, addr)
	}}
}

// dial connects from a host.
func (n *network) dial(ctx context.Context, k int, network, addr string) (net.Conn, error) {
	var conn net.Conn
	err := thread.Run(func() (err error) {
		if err = enter(n.host(k)); err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
		}
		return err
	})
	return conn, err
}

// getPage requests the page / from a host over a new connection. It returns an error if the answer is not 200, or not
// there in time.
func (n *network) getPage(k int, addr string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := n.dial(ctx, k, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := conn.Write([]byte("GET / HTTP/1.0\r\n\r\n")); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// ending returns a function that cancels the goroutines of a load and waits for them. The end of the test calls it too,
// because a test can fail early.
func (n *network) ending(cancel context.CancelFunc, all *sync.WaitGroup) func() {
	end := sync.OnceFunc(func() { cancel(); all.Wait() })
	n.t.Cleanup(end)
	return end
}

// enter takes the calling thread into a namespace.
func enter(name string) error {
	ns, err := netns.GetFromName(name)
	if err != nil {
		return fmt.Errorf("the namespace %s: %w", name, err)
	}
	defer ns.Close()
	return netns.Set(ns)
}
