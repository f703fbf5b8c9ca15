package network_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun/tuntest"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"github.com/muster-cloud/muster/agent/internal/tunnel"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/network/internal/probe"
	"github.com/muster-cloud/muster/internal/net/mesh"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

const (
	// peersVariable makes the test binary run simulatePeers with its value.
	peersVariable  = "TEST_SIMULATE_PEERS"
	simulatedPeers = 250
	firstPeerPort  = 20000
)

// The same work takes more CPU time on a busy machine. make proof sets the limit for an idle one.
var probesLimit = flag.Float64("probes.limit", 2, "percent of a core that probes may take")

func keyOfPeer(k int) wgtypes.Key { return wgtypes.Key{1: byte(k), 2: 1} }

// simulatePeers answers each probe and sends one of its own: through tunnels to a public key, or directly without one.
func simulatePeers(key string) {
	node, err := wgtypes.ParseKey(key)
	if err != nil {
		socket, _ := probe.Open()
		socket.Receive(func(p probe.Packet, _ int) {
			if answer := p.Answer(); !p.IsAnswer {
				_ = socket.SendVia(answer, netip.MustParseAddr("10.77.0.1"))
				answer.IsAnswer = false
				_ = socket.SendVia(answer, netip.MustParseAddr("10.77.0.1"))
			}
		})
	}
	var all sync.WaitGroup
	for k := range simulatedPeers {
		packets, private := tuntest.NewChannelTUN(), keyOfPeer(k)
		d := device.NewDevice(packets.TUN(), &smallBind{Bind: conn.NewDefaultBind()}, device.NewLogger(device.LogLevelSilent, ""))
		_ = d.IpcSet(fmt.Sprintf("private_key=%x\nlisten_port=%d\npublic_key=%x\nallowed_ip=10.213.1.0/24\n",
			private[:], firstPeerPort+k, node[:]))
		all.Go(func() {
			for p := range packets.Inbound {
				if p[20] == 8 { // an echo request
					packets.Outbound <- slices.Concat(p[:12], p[16:20], p[12:16], []byte{0}, p[21:])
					packets.Outbound <- slices.Concat(p[:12], p[16:20], p[12:16], p[20:])
				}
			}
		})
	}
	all.Wait()
}

func TestProbes_OfDirectRoutesAreCheap(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	measureProbes(t, mesh.Direct)
}

func TestProbes_OfTunnelsAreCheap(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	measureProbes(t, mesh.Tunnel)
}

// measureProbes runs wireguard-go in this process, so that its time counts.
func measureProbes(t *testing.T, kind mesh.Kind) {
	n, prefix := open(t)
	far := lan(t, prefix)
	var running sync.WaitGroup
	defer running.Wait()
	start := func(_ context.Context, dir string) (*os.Process, error) {
		running.Go(func() { _ = tunnel.Run(dir) })
		return nil, nil
	}
	r := network.NewRouter(n, network.RouterOptions{Paths: &network.PathOptions{Dir: t.TempDir(), StartTunnel: start}})
	list, plan, key := peers(), &mesh.Plan{Orders: map[model.NodeID]mesh.Order{}}, ""
	for k := range simulatedPeers {
		id := model.NodeID(fmt.Sprint("n", k))
		list.Nodes = append(list.Nodes, &model.Peer{ID: id, Addr: "10.77.0.2", Subnet: fmt.Sprintf("10.213.%d.0/24", k+2)})
		if kind == mesh.Tunnel {
			key = r.PathReport("own").Key
			plan.Orders[id] = mesh.Order{
				Path:      mesh.Path{UID: model.NodeUID(id), Kind: kind, Key: keyOfPeer(k).PublicKey().String()},
				Endpoints: []netip.AddrPort{netip.MustParseAddrPort(fmt.Sprint("10.77.0.2:", firstPeerPort+k))},
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	others := exec.CommandContext(ctx, "nsenter", "--net="+network.Namespace(far), fmt.Sprintf("/proc/%d/exe", os.Getpid()))
	others.Env = append(os.Environ(), peersVariable+"="+key)
	running.Go(func() { _ = others.Run() })
	r.SetPathPlan(plan)
	if err := r.Route(ctx, list); err != nil {
		t.Fatal(err)
	}
	running.Go(func() {
		r.RunPaths(ctx, func([]model.NodeConditionInput) {})
		_ = n.Discard()
	})
	measureCPU(time.Minute) // until the probes have slowed down

	share := measureCPU(130 * time.Second) // WireGuard renews its keys after 120 s
	t.Logf("%.2f %% of a core", 100*share)
	if 100*share >= *probesLimit {
		t.Errorf("that is not below %g %%", *probesLimit)
	}
	links := r.PathReport("own").Links
	for _, peer := range list.Nodes {
		if link := links[peer.ID]; kind == mesh.Direct && link.NoDirect || kind == mesh.Tunnel && link.Tunnel != mesh.Up {
			t.Fatalf("the path to %s does not work: %+v", peer.ID, link)
		}
	}
}

// measureCPU returns the share of a core that this process uses in the next period.
func measureCPU(period time.Duration) float64 {
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &before)
	<-time.After(period)
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &after)
	return float64(after.Nano()-before.Nano()) / float64(period)
}

// smallBind has no batches, whose buffers would take gigabytes for all peers.
type smallBind struct {
	conn.Bind
	socket *net.UDPConn
}

func (b *smallBind) BatchSize() int { return 1 }

func (b *smallBind) Open(port uint16) ([]conn.ReceiveFunc, uint16, error) {
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{Port: int(port)})
	b.socket = socket
	receive := func(packets [][]byte, sizes []int, senders []conn.Endpoint) (int, error) {
		size, from, err := socket.ReadFromUDPAddrPort(packets[0])
		sizes[0], senders[0] = size, &conn.StdNetEndpoint{AddrPort: from}
		return 1, err
	}
	return []conn.ReceiveFunc{receive}, port, err
}

func (b *smallBind) Send(packets [][]byte, to conn.Endpoint) error {
	_, err := b.socket.WriteToUDPAddrPort(packets[0], netip.MustParseAddrPort(to.DstToString()))
	return err
}

func (b *smallBind) Close() error {
	if b.socket != nil {
		_ = b.socket.Close() // also called twice
	}
	return nil
}
