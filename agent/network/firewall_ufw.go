package network

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// ufwCommandsAtOnce keeps a fix within the size of a condition. The next condition names the remaining nodes.
const ufwCommandsAtOnce = 6

// ufwEnabled reports whether ufw is enabled. The chains of a disabled ufw remain until the machine restarts.
func ufwEnabled() bool { return fileContains("/etc/ufw/ufw.conf", "\nenabled=yes") }

func fileContains(path, lowerCase string) bool {
	text, err := os.ReadFile(path)
	return err == nil && strings.Contains(strings.ToLower(string(text)), lowerCase)
}

// ufwPortCommand returns the command that opens one published TCP port. ufw sees its packets after their translation.
func (n *Network) ufwPortCommand(p Publication) string {
	return fmt.Sprintf("ufw route allow out on %s proto tcp to any port %d", n.Bridge(), p.To.Port())
}

// ufwPeerCommands returns the commands that admit the other nodes and their instances, apart from allowed senders.
func (n *Network) ufwPeerCommands(allowed []netip.Prefix) (commands []string) {
	t := n.traffic
	if t == nil {
		return nil
	}
	admit := func(sender, network netip.Prefix) {
		covers := func(p netip.Prefix) bool { return p.Bits() <= sender.Bits() && p.Contains(sender.Addr()) }
		if len(commands) < ufwCommandsAtOnce && !slices.ContainsFunc(allowed, covers) {
			allowed = append(allowed, network)
			commands = append(commands, fmt.Sprintf("ufw route allow out on %s from %s", n.Bridge(), network))
		}
	}
	for _, subnet := range t.peers {
		if cluster := t.plan.Directory().Cluster().Network; cluster.Overlaps(subnet) {
			admit(subnet, cluster)
		} else {
			admit(subnet, subnet)
		}
	}
	routes, _ := readRoutes(n.tunnelIndex()) // without them, all nodes are named
	for k, addr := range t.peerAddresses {
		// The ingress of a node connects from this address, except through a tunnel or a relay.
		if addr.Is4() && !addr.IsLoopback() && !routes.ours[t.peers[k]].source.IsValid() {
			admit(netip.PrefixFrom(addr, 32), netip.PrefixFrom(addr, 32))
		}
	}
	return commands
}

// ufwConditions reports the nodes that ufw blocks, such as one that joined after its rules were added.
func (n *Network) ufwConditions() []model.NodeConditionInput {
	if !ufwEnabled() || fileContains("/etc/default/ufw", "\ndefault_forward_policy=\"accept\"") {
		return nil
	}
	text, err := os.ReadFile("/etc/ufw/user.rules")
	if err != nil || !strings.Contains(string(text), "-A ufw-user-forward -i "+n.Bridge()+" -j ACCEPT") {
		return nil // the owner has rules of another kind
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	commands := n.ufwPeerCommands(n.ufwSenders(string(text)))
	if len(commands) == 0 {
		return nil
	}
	return []model.NodeConditionInput{{
		Code:    model.ForwardingDropped,
		Message: "ufw does not admit all other nodes to this one: their apps or ingress may not reach its instances",
		Fix:     strings.Join(commands, " && "),
	}}
}

// ufwSenders returns the networks that the rules of ufw admit to all ports of the instances.
func (n *Network) ufwSenders(rules string) (senders []netip.Prefix) {
	for line := range strings.Lines(rules) {
		words, options := strings.Fields(line), map[string]string{}
		for k := 1; k < len(words); k++ {
			options[words[k-1]] = words[k]
		}
		out, _ := strings.CutSuffix(options["-o"], "+")
		sender, ok := model.CallerNetwork(cmp.Or(options["-s"], "0.0.0.0/0"))
		if ok && options["-A"] == "ufw-user-forward" && options["-j"] == "ACCEPT" && options["-p"] == "" &&
			options["-i"] != n.Bridge() && strings.HasPrefix(n.Bridge(), out) {
			senders = append(senders, sender)
		}
	}
	return senders
}
