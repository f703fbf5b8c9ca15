package tunnel

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/ipc"
	"golang.zx2c4.com/wireguard/tun"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"
)

// Run is the process tunnel, with its files in dir. It returns when the interface is deleted.
func Run(dir string) error {
	var c Config
	if err := ReadFile(filepath.Join(dir, configFile), &c); err != nil {
		return err
	}
	if _, err := netlink.LinkByName(c.Name); err != nil {
		return fmt.Errorf("look for %s: %w", c.Name, err)
	}
	packets, err := tun.CreateTUN(c.Name, c.MTU)
	if err != nil {
		return fmt.Errorf("open %s: %w", c.Name, err)
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	// It would log each packet to an unreachable peer.
	wg := device.NewDevice(packets, wholePackets{conn.NewDefaultBind()}, device.NewLogger(device.LogLevelSilent, ""))
	defer wg.Close()
	if err := wg.Up(); err != nil {
		return err
	}
	_ = wg.IpcSet(c.commands()) // the agent repeats what is missing, and reports the error
	socket, err := ipc.UAPIOpen(c.Name)
	if err != nil {
		return err
	}
	defer socket.Close()
	listener, err := ipc.UAPIListen(c.Name, socket)
	if err != nil {
		return err
	}
	defer listener.Close()
	serving.Go(func() {
		defer wg.Close() // without its socket, the agent cannot remove a peer
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { wg.IpcHandle(client) })
		}
	})
	<-wg.Wait()
	return nil
}

// commands returns the configuration in WireGuard's protocol.
func (c Config) commands() string {
	var b strings.Builder
	private, _ := wgtypes.ParseKey(c.Key) // the agent has checked it
	fmt.Fprintf(&b, "private_key=%x\nlisten_port=%d\n", private[:], c.Port)
	for text, p := range c.Peers {
		key, err := wgtypes.ParseKey(text)
		if err != nil {
			continue
		}
		fmt.Fprintf(&b, "public_key=%x\n", key[:])
		for _, network := range p.Networks {
			fmt.Fprintf(&b, "allowed_ip=%s\n", network)
		}
		if p.Last.IsValid() {
			fmt.Fprintf(&b, "endpoint=%s\npersistent_keepalive_interval=%.0f\n", p.Last, keepAlive.Seconds())
		}
	}
	return b.String()
}

// wholePackets never fragments. Otherwise a single large probe would pass a narrow path in fragments, while the kernel
// refuses batches of that size.
type wholePackets struct{ conn.Bind }

func (b wholePackets) Open(port uint16) ([]conn.ReceiveFunc, uint16, error) {
	receive, port, err := b.Bind.Open(port)
	files, _ := os.ReadDir("/proc/self/fd") // the library hides its sockets, and the process has no others for IP
	for _, file := range files {
		fd, _ := strconv.Atoi(file.Name())
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE)
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_PROBE)
	}
	return receive, port, err
}
