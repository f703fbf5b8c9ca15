package e2e_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/rowtest"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/model"
)

var wholeServers = flag.Bool("servers.whole", false, "lose 100 leaders under 64 writers and 50 agents, and join after 100,000 changes")

var lossLimit = flag.Int("servers.losses", 100, "lose at most this many leaders of each sort")

// sized returns the first number in CI, and the second in the proof.
func sized(short, whole int) int {
	if *wholeServers {
		return whole
	}
	return short
}

// clientHost has the clients, the agents and NATS. The servers are on the hosts before it.
const clientHost = 3

// trio is three server hosts with separate disks.
type trio struct {
	t       *testing.T
	net     *network
	dir     string
	logs    [clientHost + 1]*os.File
	servers [clientHost]*exec.Cmd
	flags   [clientHost][]string
	key     string
	trust   auth.Trust
	api     *client.Client
}

func (c *trio) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func serverName(k int) string { return fmt.Sprint("s", k+1) }

func (c *trio) disk(k int) string { return filepath.Join(c.dir, serverName(k)) }

func (c *trio) data(k int) string { return filepath.Join(c.disk(k), "data") }

// newTrio starts the first server. All get the flags.
func newTrio(t *testing.T, flags ...string) *trio {
	c := &trio{t: t, net: newNetwork(t, clientHost), dir: t.TempDir()}
	for k := range c.logs {
		c.logs[k] = testproc.NewLog(t)
	}
	for k := range c.servers {
		image := c.disk(k) + ".ext4"
		command(t, "mkfs.ext4", "-q", "-m0", image, "2G")
		c.check(os.Mkdir(c.disk(k), 0o700))
		command(t, "mount", "-o", "loop", image, c.disk(k))
		t.Cleanup(func() { command(t, "umount", "--lazy", c.disk(k)) })
		c.flags[k] = append([]string{"server", "--data-dir", c.data(k), "--listen", "0.0.0.0:9000", "--server-name", serverName(k)}, flags...)
	}
	c.start(0)
	c.key = firstKey(t, c.data(0))
	bundle, err := os.ReadFile(c.caFile())
	c.check(err)
	c.trust.Roots, err = auth.DecodeBundle(bundle)
	c.check(err)
	c.api = c.client(0, client.Options{Trust: func() auth.Trust { return c.trust }})
	until(t, "the first server answers", func() bool { return len(c.list()) == 1 })
	return c
}

func (c *trio) caFile() string { return filepath.Join(c.data(0), "ca", "ca.crt") }

func serverURL(k int) string { return "https://" + addressOf(k) + ":9000" }

// client returns a client that begins at a server. Without Trust, it stays there.
func (c *trio) client(k int, o client.Options) *client.Client {
	o.URL, o.Key, o.Transport = serverURL(k), c.key, c.net.transport(clientHost)
	o.Transport.TLSClientConfig, o.Transport.MaxIdleConnsPerHost = auth.CallNamed(c.trust.Roots), 100
	api, err := client.New(o)
	c.check(err)
	c.t.Cleanup(func() { _ = api.Close() })
	return api
}

// Dial connects from the host of the clients, for NATS.
func (c *trio) Dial(network, address string) (net.Conn, error) {
	return c.net.dial(context.Background(), clientHost, network, address)
}

// asOperator returns the arguments of a command that calls the first server.
func (c *trio) asOperator(args ...string) []string {
	return append([]string{"--server", serverURL(0), "--ca", c.caFile(), "--key-file", filepath.Join(c.data(0), "admin.key")}, args...)
}

func (c *trio) run(args ...string) string {
	c.t.Helper()
	process := c.net.command(clientHost, c.asOperator(args...)...)
	process.Stderr = c.logs[clientHost]
	out, err := process.Output()
	c.check(err)
	return string(out)
}

func (c *trio) start(k int) { c.servers[k] = c.net.start(k, c.logs[k], c.flags[k]...) }

func (c *trio) signal(k int, s syscall.Signal) { c.check(c.servers[k].Process.Signal(s)) }

// join starts a server with the line that an operator gets. The flag stays for all later starts.
func (c *trio) join(k int) {
	line := strings.Fields(c.run("token", "create", "--server"))
	c.flags[k] = append(c.flags[k], line[len(line)-2:]...)
	c.start(k)
}

func (c *trio) list() []*model.Server {
	all, _ := c.api.Servers(c.t.Context()) // empty while there is no leader
	return all
}

// settle waits until so many servers are current, and returns the leader.
func (c *trio) settle(n int) (leader int) {
	c.t.Helper()
	until(c.t, fmt.Sprint(n, " servers are current"), func() bool {
		all := c.list()
		return len(all) == n && !slices.ContainsFunc(all, func(s *model.Server) bool {
			if s.Role == model.ServerLeader {
				leader = int(s.Name[1] - '1')
			}
			return s.Status != model.ServerCurrent || n == 3 && !s.Votes
		})
	})
	return leader
}

// equalRows waits until the databases are equal. The writers must have ended.
func (c *trio) equalRows() {
	c.t.Helper()
	for k := 1; k < len(c.servers); k++ {
		until(c.t, serverName(k)+" has the rows of s1", func() bool {
			return cmp.Equal(rowtest.Tables(c.t, c.data(0)), rowtest.Tables(c.t, c.data(k)))
		})
	}
}

// cut drops the packets between a server and the others, in the direction of a hook: input or output. Clients still
// reach it.
func (c *trio) cut(k int, hook string) (heal func()) {
	match := map[string]string{"input": "saddr", "output": "daddr"}[hook]
	nft := func(rules string) { command(c.t, "ip", "netns", "exec", c.net.host(k), "nft", rules) }
	nft(fmt.Sprintf("table ip cut { chain cut { type filter hook %s priority 0; ip %s { %s, %s } drop; }; }",
		hook, match, addressOf((k+1)%3), addressOf((k+2)%3)))
	return func() { nft("delete table ip cut") }
}

// fill takes all free space of a server's disk.
func (c *trio) fill(k int) (heal func()) {
	f, err := os.Create(filepath.Join(c.disk(k), "filler"))
	c.check(err)
	defer f.Close()
	for size, at := int64(256<<20), int64(0); size >= 4096; {
		if syscall.Fallocate(int(f.Fd()), 0, at, size) == nil {
			at += size
		} else {
			size /= 4
		}
	}
	return func() { c.check(os.Remove(f.Name())) }
}

// deploy starts simulated agents, and an app with an entry for each replica.
func (c *trio) deploy(agents, replicas int, ttl string) {
	c.net.start(clientHost, c.logs[clientHost], c.asOperator("sim", "--nodes", fmt.Sprint(agents), "--instances", "0",
		"--room", "100", "--ramp", "1s", "--listen", addressOf(clientHost))...)
	until(c.t, "the agents have registered", func() bool {
		nodes, err := c.api.Nodes(c.t.Context(), nil, model.PageInput{First: new(100)})
		return err == nil && len(nodes.Edges) == agents
	})
	c.run("deploy", "app", "--type", "NANO", "--image", "minimal", "--replicas", fmt.Sprint(replicas), "--port", "80", "--publish", "none", "--check", "none",
		"--register", "cluster=prod,protocol=http,ttl="+ttl, "--stable-for", "1s", "--wait", "--wait-timeout", "90s", "--", "sleep", "infinity")
}
