package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
)

// devCluster has the settings that `muster dev` chose for a cluster when it created it. Each later start uses them.
type devCluster struct {
	InstanceNetwork netip.Prefix `json:"instanceNetwork,omitzero"`
	PublishFrom     int          `json:"publishFrom,omitzero"`
	PublishAddress  string       `json:"publishAddress,omitzero"`
}

// portsPerCluster is the distance between the first node ports of clusters on one machine. Their services get
// different ports, because the kernel forwards each port to one instance only.
const portsPerCluster = 50

// devClusterFile is the name of the file with a devCluster in the data directory. Clusters of earlier versions have
// none.
const devClusterFile = "cluster.json"

// chooseSettings sets the server's settings that depend on the cluster and were not given as flags. For a new cluster,
// it chooses and stores them; --publish-address has an effect only then. others are the servers that run on this
// machine.
func (d *devFlags) chooseSettings(others []local.Server) error {
	if at := d.agent.publishAt; at != "" && d.isNew() && !canListen(net.JoinHostPort(at, "0")) {
		return exit.UsageError("--publish-address %s is not an address of this machine; see ip address", at)
	}
	path := filepath.Join(d.dir, devClusterFile)
	var c devCluster
	text, err := os.ReadFile(path)
	switch {
	case d.isNew():
		c, err = d.newCluster(path, others)
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err == nil:
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return fmt.Errorf("settings of this cluster in %s: %w", path, err)
	}
	if c.InstanceNetwork.IsValid() && d.given("instance-network") && c.InstanceNetwork != d.server.InstanceNetwork {
		c.InstanceNetwork = d.server.InstanceNetwork // the next start without the flag must not go back
		if err := c.write(path); err != nil {
			return fmt.Errorf("settings of this cluster in %s: %w", path, err)
		}
	}
	d.agent.publishAt = c.PublishAddress
	if c.InstanceNetwork.IsValid() && !d.given("instance-network") {
		d.server.InstanceNetwork = c.InstanceNetwork
	}
	if c.PublishFrom != 0 && !d.given("publish-from") && !d.given("publish-to") {
		d.server.PublishFrom = c.PublishFrom
	}
	return nil
}

// devNetwork returns the network that `muster dev` chose for the cluster of an agent; zero: it is no such agent.
func devNetwork(stateDir string) netip.Prefix {
	var c devCluster
	text, err := os.ReadFile(filepath.Join(filepath.Dir(stateDir), devClusterFile))
	if err != nil || json.Unmarshal(text, &c) != nil {
		return netip.Prefix{}
	}
	return c.InstanceNetwork
}

// isNew reports whether the data directory has no cluster yet.
func (d *devFlags) isNew() bool {
	_, err := os.Stat(filepath.Join(d.server.DataDir, "muster.db"))
	return errors.Is(err, fs.ErrNotExist)
}

// newCluster chooses the settings of a new cluster and stores them.
func (d *devFlags) newCluster(path string, others []local.Server) (devCluster, error) {
	c := devCluster{InstanceNetwork: d.server.InstanceNetwork, PublishAddress: d.agent.publishAt}
	if !d.given("instance-network") {
		var before int
		c.InstanceNetwork, before = d.freeNetwork(others)
		c.PublishFrom = d.server.PublishFrom + before*portsPerCluster
	}
	return c, c.write(path)
}

func (c devCluster) write(path string) error {
	text, err := json.Marshal(c)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o700)
	}
	if err == nil {
		err = os.WriteFile(path, append(text, '\n'), 0o644)
	}
	return err
}

// maxClusters is the number of networks that freeNetwork tries.
const maxClusters = 40

// freeNetwork returns the default network of instances or, if this machine uses that already, the next free one, and
// the number of networks that were not free. Other clusters on this machine use theirs while they have instances or
// their server runs.
func (d *devFlags) freeNetwork(others []local.Server) (free netip.Prefix, before int) {
	// Not the network of this agent, because Check would ignore instances that a deleted cluster left on its bridge.
	machine := network.New("")
	octets := d.server.InstanceNetwork.Addr().As4()
	for before := range maxClusters {
		next := netip.PrefixFrom(netip.AddrFrom4(octets), d.server.InstanceNetwork.Bits())
		overlaps := func(s local.Server) bool { return s.InstanceNetwork.Overlaps(next) }
		if machine.Check(next) == nil && !slices.ContainsFunc(others, overlaps) {
			return next, before
		}
		octets[1]++
	}
	return d.server.InstanceNetwork, 0 // the first launch reports the obstacle
}

// avoidPortsOf moves server and agent to the next free ports if another server of this machine has the default one.
func (d *devFlags) avoidPortsOf(others []local.Server) {
	at, err := netip.ParseAddrPort(d.server.Listen)
	taken := slices.ContainsFunc(others, func(s local.Server) bool { return s.Addr.Port() == at.Port() })
	if err != nil || !taken || d.given("listen") {
		return
	}
	for n := range uint16(maxClusters) {
		port := at.Port() + 2*(n+1)
		server, agent := netip.AddrPortFrom(at.Addr(), port).String(), netip.AddrPortFrom(at.Addr(), port+1).String()
		if canListen(server) && canListen(agent) {
			d.server.Listen = server
			if !d.agent.listenGiven {
				d.agent.listen, d.agent.listenGiven = agent, true
			}
			return
		}
	}
}

func canListen(address string) bool {
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}
