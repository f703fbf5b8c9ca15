package network

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/muster-cloud/muster/agent/network/internal/dump"
	"github.com/muster-cloud/muster/internal/sys/dockerfirewall"
)

// Dropper is a firewall of the node that drops packets forwarded to and from instances.
type Dropper struct {
	Name string // Docker, ufw, firewalld, or the chain that drops
	Fix  string // the command that makes it accept packets of instances
}

// Message describes the problem and its effect in a sentence for the operator.
func (d Dropper) Message() string {
	return d.Name + " drops forwarded packets: instances cannot reach anything outside of this node, and node ports may not answer other machines"
}

// legacyEvery is the interval at which the rules of iptables-legacy are read. This starts a process, but only on
// machines that have such rules.
const legacyEvery = time.Minute

// firewall caches the firewalls that were found until the rules change.
type firewall struct {
	generation uint32
	machines   netip.Addr // an address in the instances' network; zero: unknown
	nft        []Dropper
	legacyAt   time.Time
	legacy     []Dropper
}

// Droppers returns the firewalls that drop forwarded packets and have no rule for the instances of this network. A
// packet has to pass every firewall, so the network's own tables cannot overrule them.
func (n *Network) Droppers(ctx context.Context) ([]Dropper, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.firewall.machines = n.want.address.Addr()
	// A process that did not create the bridge has no address in want.
	if beside, _, err := n.beside(); err == nil && len(beside) > 0 {
		n.firewall.machines = beside[0].Addr()
	}
	if now := dump.Generation(); now == 0 || now != n.firewall.generation {
		found, err := n.nftDroppers()
		if err != nil {
			return nil, err
		}
		n.firewall.generation, n.firewall.nft = now, found
	}
	if time.Since(n.firewall.legacyAt) > legacyEvery {
		found, err := n.legacyDroppers(ctx)
		if err != nil {
			return nil, err
		}
		n.firewall.legacyAt, n.firewall.legacy = time.Now(), found
	}
	return slices.Concat(n.firewall.nft, n.firewall.legacy), nil
}

// nftDroppers examines the chains of nftables, which include those of iptables-nft.
func (n *Network) nftDroppers() (found []Dropper, err error) {
	conn, err := nftables.New()
	if err != nil {
		return nil, ifSupported(err)
	}
	chains, err := dump.Chains(conn)
	if err != nil {
		return nil, ifSupported(err)
	}
	for _, c := range chains {
		ours := c.Table.Family == nftables.TableFamilyIPv4 || c.Table.Family == nftables.TableFamilyINet
		if !ours || c.Hooknum == nil || *c.Hooknum != *nftables.ChainHookForward || c.Type != nftables.ChainTypeFilter {
			continue
		}
		rules, _ := dump.Rules(conn, c.Table, c) // if the rules cannot be read, the chain's policy decides
		if !drops(c, rules) {
			continue
		}
		table := slices.DeleteFunc(slices.Clone(chains), func(other *nftables.Chain) bool {
			return other.Table.Name != c.Table.Name || other.Table.Family != c.Table.Family
		})
		if !n.decidedIn(conn, table) {
			found = append(found, n.dropper(c, namesOf(table)))
		}
	}
	return found, nil
}

// drops reports whether a chain drops packets that match none of its rules.
func drops(c *nftables.Chain, rules []*nftables.Rule) bool {
	if len(rules) > 0 {
		last := slices.DeleteFunc(slices.Clone(rules[len(rules)-1].Exprs), func(e expr.Any) bool {
			switch e.(type) {
			case *expr.Counter, *expr.Log:
				return true
			}
			return false
		})
		if len(last) == 1 {
			switch e := last[0].(type) {
			case *expr.Reject:
				return true
			case *expr.Verdict:
				if e.Kind == expr.VerdictDrop || e.Kind == expr.VerdictAccept {
					return e.Kind == expr.VerdictDrop
				}
			}
		}
	}
	return c.Policy != nil && *c.Policy == nftables.ChainPolicyDrop
}

// dropper returns the firewall that a chain belongs to, recognised by the other chains, and the command that opens it.
func (n *Network) dropper(c *nftables.Chain, beside []string) Dropper {
	if c.Table.Name == "firewalld" {
		return n.firewalld()
	}
	if d, ok := n.wellKnown("iptables-nft", beside); ok {
		return d
	}
	family := "ip"
	if c.Table.Family == nftables.TableFamilyINet {
		family = "inet"
	}
	chain := strings.Join([]string{family, c.Table.Name, c.Name}, " ")
	return Dropper{
		Name: "the nftables chain " + chain,
		Fix: fmt.Sprintf("nft insert rule %[1]s iifname %[2]s accept && nft insert rule %[1]s oifname %[2]s accept",
			chain, n.Bridge()),
	}
}

// wellKnown recognises ufw and Docker, which write to the table filter of iptables, by their chains.
func (n *Network) wellKnown(program string, chains []string) (Dropper, bool) {
	ufw := slices.ContainsFunc(chains, func(c string) bool { return strings.HasPrefix(c, "ufw-") }) && ufwEnabled()
	switch {
	case ufw:
		return Dropper{Name: "ufw", Fix: strings.Join(append([]string{"ufw route allow in on " + n.Bridge()},
			n.ufwPeerCommands(nil)...), " && ")}, true
	case slices.Contains(chains, "DOCKER-USER"):
		return Dropper{Name: "Docker", Fix: dockerfirewall.Remedy(program, n.Bridge())}, true
	}
	return Dropper{}, false
}

// firewalld returns commands that can be repeated after an interruption. The policy accepts packets to instances, and
// the zone those from them. The bridge has a separate zone, so that the policy opens no other network. It enters the
// zone last, because then the firewall is no longer reported.
func (n *Network) firewalld() Dropper {
	create := "firewall-cmd --permanent --new-zone=" + n.Bridge() + "; " + // both fail if they are repeated
		"firewall-cmd --permanent --new-policy=to" + n.Bridge() + "; "
	steps := []string{
		"--permanent --zone=" + n.Bridge() + " --set-target=ACCEPT",
		"--permanent --policy=to" + n.Bridge() + " --add-ingress-zone=ANY",
		"--permanent --policy=to" + n.Bridge() + " --add-egress-zone=" + n.Bridge(),
		"--permanent --policy=to" + n.Bridge() + " --set-target=ACCEPT",
		"--permanent --zone=" + n.Bridge() + " --change-interface=" + n.Bridge(),
		"--reload",
	}
	return Dropper{Name: "firewalld", Fix: create + "firewall-cmd " + strings.Join(steps, " && firewall-cmd ")}
}

// legacyDroppers examines the table filter of iptables-legacy if it exists. Listing the rules would create the table.
func (n *Network) legacyDroppers(ctx context.Context) ([]Dropper, error) {
	tables, err := os.ReadFile("/proc/net/ip_tables_names")
	if errors.Is(err, fs.ErrNotExist) || err == nil && !slices.Contains(strings.Fields(string(tables)), "filter") {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for tables of iptables: %w", err)
	}
	const program = "iptables-legacy"
	out, err := exec.CommandContext(ctx, program, "-S").Output()
	if err != nil {
		return nil, fmt.Errorf("read the rules of %s: %w", program, err)
	}
	text := string(out)
	if !strings.Contains(text, "-P FORWARD DROP\n") || n.decidedInLegacy(text) {
		return nil, nil
	}
	var chains []string
	for line := range strings.Lines(text) {
		if chain, ok := strings.CutPrefix(line, "-N "); ok {
			chains = append(chains, strings.TrimSpace(chain))
		}
	}
	if d, ok := n.wellKnown(program, chains); ok {
		return []Dropper{d}, nil
	}
	return []Dropper{{
		Name: "the FORWARD policy of " + program,
		Fix: fmt.Sprintf("%[1]s -I FORWARD -i %[2]s -j ACCEPT && %[1]s -I FORWARD -o %[2]s -j ACCEPT",
			program, n.Bridge()),
	}}, nil
}
