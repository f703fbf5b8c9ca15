package network

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/agent/network/internal/paths"
	"github.com/muster-cloud/muster/agent/network/internal/ruleset"
	"github.com/muster-cloud/muster/agent/network/internal/traffic"
	"github.com/muster-cloud/muster/model"
)

// RouterOptions configures a Router. The zero value works.
type RouterOptions struct {
	NoRoutes     bool         // set no routes to other nodes' instances; default: set them
	NoMasquerade bool         // packets that leave the cluster keep their address; default: they get the node's
	Logger       *slog.Logger // default: none
	Publisher    *Publisher   // its ports are probed; default: none are
	Paths        *PathOptions // default: direct routes only, which are not probed

	// Keeper holds the socket of the anchor, the tables that a firewall reload cannot remove. Default: there is no
	// anchor, and a reload resets translated connections.
	Keeper Keeper
	// FirewallFile is searched for a saved copy of the anchor, which is then renamed; default: see SavedRulesets.
	FirewallFile string
}

// Keeper holds files open in a process that outlives the agent.
type Keeper interface {
	// Keep holds a duplicate of f in place of the file with the same name. If f is nil, it only closes that file.
	Keep(name string, f *os.File) error
}

// Router connects the instances of a node with those of other nodes, by routes, and with everything outside of the
// cluster, by masquerading. Routes and rules remain after the agent has ended, and the next Router adopts them. Its
// methods are safe for concurrent use.
type Router struct {
	network *Network
	o       RouterOptions

	mu   sync.Mutex
	told map[string]string // last logged problem by node ID, or hiding

	broken string // last error of Repair; it is logged when it changes

	paths func() *paths.Node // loads them at the first call

	routeMu   sync.Mutex            // taken after mu; a change of a path does not wait for a repair
	made      map[netip.Prefix]bool // routes that this Router has set
	hadTunnel bool
}

// hiding is the key of masquerading in told. It is not a valid node ID.
const hiding = ""

// NewRouter returns a router for the instances of a network. It changes nothing on the node.
func NewRouter(n *Network, o RouterOptions) *Router {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	writer := ruleset.NewWriter(n.table().Name)
	if o.Keeper != nil {
		writer.Keep = func(socket *os.File) error { return o.Keeper.Keep("anchor", socket) }
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traffic = &trafficState{
		plan:       traffic.NewPlan(),
		writer:     writer,
		fallback:   n.newFallback(),
		transit:    n.loadTransit(),
		redirected: map[netip.Addr]bool{},
	}
	r := &Router{network: n, o: o, made: map[netip.Prefix]bool{}, told: map[string]string{}}
	r.paths = sync.OnceValue(r.loadPaths)
	return r
}

// Close leaves the anchor to the Keeper, and removes a bridge that was only kept for the addresses of apps.
func (r *Router) Close() error {
	n := r.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return errors.Join(n.releaseBridge(), n.traffic.writer.Close())
}

// RouteProblem returns why this node has set no route to the instances of another; "": no reason is known.
func (r *Router) RouteProblem(node model.NodeID) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.told[string(node)]
}

// Route sets the routes and the masquerading rules for these peers, and leaves alone what is already correct. A peer
// that cannot be routed to is logged when the reason changes. INVALID: p has an invalid subnet or network. Other errors
// are the kernel's, and a retry may help.
func (r *Router) Route(_ context.Context, p *model.Peers) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	own, cluster, err := networksOf(p)
	if err != nil {
		return err
	}
	complaints := map[string]string{}
	r.routeMu.Lock()
	err = r.setRoutes(p, complaints)
	r.routeMu.Unlock()
	if failed := r.masquerade(p, own, cluster); failed != nil { // such as on an old kernel; routes work without
		complaints[hiding] = failed.Error()
	}
	r.network.setSubnets(own, p.Nodes)
	r.tell(complaints)
	return err
}

// Repair repairs changes of the instances' network by other programs, and returns a condition for each problem that it
// cannot repair. It needs no peers, and writes nothing if nothing has changed. address is where other hosts reach the
// node: the published ports are probed there.
func (r *Router) Repair(ctx context.Context, address string) []model.NodeConditionInput {
	r.mu.Lock()
	defer r.mu.Unlock()
	repaired, err := r.network.Repair()
	dropped := r.dropped(ctx) // before repairTraffic, which depends on the firewalls
	restored, trafficErr := r.network.repairTraffic(address, SavedRulesets(r.o.FirewallFile))
	if restored {
		repaired = append(repaired, "the rules for apps and projects")
	}
	broken := r.reportRepair(repaired, errors.Join(err, trafficErr))
	unreachable := r.unreachable(address, dropped)
	if len(dropped) == 0 {
		dropped = r.network.ufwConditions()
	}
	return slices.Concat(broken, dropped, unreachable)
}

// dropped returns a condition for the firewalls that drop forwarded packets; nil: there are none.
func (r *Router) dropped(ctx context.Context) (conditions []model.NodeConditionInput) {
	droppers, err := r.network.Droppers(ctx)
	if err != nil { // such as a rule that changed meanwhile; the next call retries
		r.o.Logger.Debug("the firewalls of the node could not be examined", "err", err)
	}
	for _, d := range droppers {
		conditions = append(conditions,
			model.NodeConditionInput{Code: model.ForwardingDropped, Message: d.Message(), Fix: d.Fix})
	}
	if len(conditions) > 1 { // a node has at most one condition of each code
		for _, c := range conditions[1:] {
			conditions[0].Message += "; " + c.Message
			conditions[0].Fix += " && " + c.Fix
		}
		conditions = conditions[:1]
	}
	return conditions
}

// reportRepair logs the result of a repair, and returns a condition for its error.
func (r *Router) reportRepair(repaired []string, err error) []model.NodeConditionInput {
	if len(repaired) > 0 {
		r.o.Logger.Warn("another program changed the network of the instances; the agent repaired it",
			"repaired", strings.Join(repaired, ", "))
	}
	if err == nil {
		r.broken = ""
		return nil
	}
	if r.broken != err.Error() {
		r.o.Logger.Error("the network of the instances cannot be repaired", "err", err)
	}
	r.broken = err.Error()
	c := model.NodeConditionInput{Code: model.NetworkNotRepaired, Message: "the network of the instances cannot be repaired: " + oneLine(err)}
	if known, ok := errors.AsType[*repairError](err); ok {
		c.Fix = known.fix
	}
	return []model.NodeConditionInput{c}
}

// oneLine returns the text of an error, which may have been joined, as one line.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// masquerade hides the instances' addresses from everything outside of the cluster, unless NoMasquerade is set.
func (r *Router) masquerade(p *model.Peers, own, cluster netip.Prefix) error {
	if r.o.NoMasquerade {
		return r.network.Unmasquerade()
	}
	inside := []netip.Prefix{cluster}
	for _, peer := range p.Nodes {
		// Nodes keep their subnet when the server gets another network for instances.
		if subnet, err := netip.ParsePrefix(peer.Subnet); err == nil && !cluster.Overlaps(subnet) {
			inside = append(inside, subnet.Masked())
		}
	}
	if !cluster.Overlaps(own) {
		inside = append(inside, own)
	}
	slices.SortFunc(inside, netip.Prefix.Compare)
	return r.network.Masquerade(own, slices.Compact(inside))
}

// tell logs the problems that are new or have changed.
func (r *Router) tell(complaints map[string]string) {
	for _, about := range slices.Sorted(maps.Keys(complaints)) {
		if r.told[about] == complaints[about] {
			continue
		}
		if about == hiding {
			r.o.Logger.Warn("instances cannot reach hosts outside of the cluster: their addresses cannot be masqueraded", "err", complaints[about])
		} else {
			r.o.Logger.Warn("no route to the instances of a node", "node", about, "err", complaints[about])
		}
	}
	r.told = complaints
}
