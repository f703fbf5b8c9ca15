package model

import (
	"fmt"
	"strconv"
	"strings"
)

// The parts of muster that reserve ports.
const (
	ReservedForServer = "server"
	ReservedForTunnel = "tunnel"
)

const reservedPrefix = "reserves-"

// ReservedPort is a port that muster needs on a node, also while nothing listens there.
type ReservedPort struct {
	NodePort
	For string // ReservedForServer or ReservedForTunnel
}

// Feature returns the feature with which an agent advertises the port.
func (p ReservedPort) Feature() string {
	return strings.ToLower(fmt.Sprintf("%s%s-%s-%d", reservedPrefix, p.For, p.Protocol, p.Port))
}

// ReservedPorts returns the ports that the node's agent advertises as reserved.
func (n *Node) ReservedPorts() (all []ReservedPort) {
	for _, feature := range n.Features {
		rest, found := strings.CutPrefix(feature, reservedPrefix)
		if !found {
			continue
		}
		user, rest, _ := strings.Cut(rest, "-")
		protocol, number, _ := strings.Cut(rest, "-")
		if port, err := strconv.Atoi(number); err == nil {
			all = append(all, ReservedPort{NodePort{port, PortProtocol(strings.ToUpper(protocol))}, user})
		}
	}
	return all
}
