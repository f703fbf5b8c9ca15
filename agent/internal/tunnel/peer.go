package tunnel

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"
)

// keepAlive holds the mappings of NATs open.
const keepAlive = 25 * time.Second

// configure writes the differences between the device and c, and fills status.
func (d *Device) configure(c Config, status *Status) error {
	key, err := wgtypes.ParseKey(c.Key)
	if err != nil {
		return err
	}
	client, err := wgctrl.New()
	if err != nil {
		return fmt.Errorf("connect to WireGuard: %w", err)
	}
	defer client.Close()
	present, err := client.Device(d.Name)
	if err != nil {
		return fmt.Errorf("read the state of %s: %w", d.Name, err)
	}
	var portErr error // removed peers lose their access despite it
	if present.ListenPort != int(c.Port) &&
		client.ConfigureDevice(d.Name, wgtypes.Config{ListenPort: new(int(c.Port))}) != nil {
		portErr = fmt.Errorf("UDP port %d is in use; free it, or choose another with --tunnel-port", c.Port)
	}
	public := key.PublicKey()
	change := wgtypes.Config{Peers: d.changePeers(c, public.String(), present.Peers, status)}
	if present.PublicKey != public {
		change.PrivateKey = &key
	}
	if change.PrivateKey != nil || len(change.Peers) > 0 {
		if err := client.ConfigureDevice(d.Name, change); err != nil {
			return fmt.Errorf("configure %s: %w", d.Name, err)
		}
	}
	return portErr
}

func (d *Device) changePeers(c Config, own string, peers []wgtypes.Peer, status *Status) (all []wgtypes.PeerConfig) {
	present, wanted := map[string]wgtypes.Peer{}, map[netip.Prefix]bool{}
	for _, p := range peers {
		present[p.PublicKey.String()] = p
		if c.Peers[p.PublicKey.String()] == nil {
			all = append(all, wgtypes.PeerConfig{PublicKey: p.PublicKey, Remove: true})
		}
	}
	for _, p := range c.Peers {
		for _, network := range p.Networks {
			wanted[network] = true
		}
	}
	d.updateDials(c, own)
	status.Peers = map[string]PeerStatus{}
	now := time.Now()
	for text, p := range c.Peers {
		key, err := wgtypes.ParseKey(text)
		if err != nil {
			continue // its probes fail
		}
		has, dial := present[text], d.dials[text]
		seen := PeerStatus{Endpoint: endpointOf(has), Heard: dial.recordReceived(has.ReceiveBytes, now)}
		endpoint := dial.nextEndpoint(p, seen.Endpoint, now)
		if endpoint.IsValid() {
			seen.Endpoint = endpoint
			if has.ReceiveBytes == 0 { // a new peer shakes hands at once, an existing one up to 5 s later
				all = append(all, wgtypes.PeerConfig{PublicKey: key, Remove: true})
				has = wgtypes.Peer{}
			}
		}
		if change, differs := changePeer(has, p, endpoint, wanted); differs {
			change.PublicKey = key
			all = append(all, change)
		}
		status.Peers[text] = seen
		if !p.Works {
			status.Again = min(status.Again, dial.pause(now))
		}
	}
	return all
}

func (d *Device) updateDials(c Config, own string) {
	if d.dials == nil {
		d.dials = map[string]*dial{}
	}
	maps.DeleteFunc(d.dials, func(key string, _ *dial) bool { return c.Peers[key] == nil })
	for key := range c.Peers {
		if d.dials[key] == nil {
			d.dials[key] = &dial{second: own > key}
		}
	}
}

// changePeer returns the change of one peer. endpoint is zero if that stays; wanted has the networks of all peers.
func changePeer(
	has wgtypes.Peer, p *Peer, endpoint netip.AddrPort, wanted map[netip.Prefix]bool,
) (change wgtypes.PeerConfig, differs bool) {
	// Replacing drops packets for a moment. A network that is added to another peer moves there without that.
	var present []netip.Prefix
	for _, network := range has.AllowedIPs {
		present = append(present, prefixOf(network))
		change.ReplaceAllowedIPs = change.ReplaceAllowedIPs || !wanted[prefixOf(network)]
	}
	for _, network := range p.Networks {
		if change.ReplaceAllowedIPs || !slices.Contains(present, network) {
			mask := net.CIDRMask(network.Bits(), network.Addr().BitLen())
			change.AllowedIPs = append(change.AllowedIPs, net.IPNet{IP: network.Addr().AsSlice(), Mask: mask})
		}
	}
	if endpoint.IsValid() {
		change.Endpoint = net.UDPAddrFromAddrPort(endpoint)
	}
	if has.PersistentKeepaliveInterval == 0 && (endpoint.IsValid() || has.Endpoint != nil) {
		change.PersistentKeepaliveInterval = new(keepAlive)
	}
	return change, len(change.AllowedIPs) > 0 || endpoint.IsValid() || change.PersistentKeepaliveInterval != nil
}

func endpointOf(p wgtypes.Peer) netip.AddrPort {
	at := p.Endpoint.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}
