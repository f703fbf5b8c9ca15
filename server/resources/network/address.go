package network

import (
	"net/netip"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// AddressesPerNode is the number of instances that fit into a node's /24: all addresses but the network, the broadcast
// and the node's own address, which is the first.
const AddressesPerNode = 253

// AssignSubnet returns the /24 of a node that registers. A node that returns keeps its own, unless another node has it
// now. A new node that already runs instances gets the /24 of their addresses, if no other node has it.
func (r *Area) AssignSubnet(v View, before *model.Node, in *model.RegisterNodeInput) (string, error) {
	if before != nil && !r.leavesNetwork(v, before, in) {
		others := state.Where(v.NodesInSubnet(before.Subnet), (*model.Node).Live)
		if before.Live() || base.Count(others) == 0 {
			return before.Subnet, nil
		}
	}
	for k := range in.Instances {
		m := &in.Instances[k]
		addr, err := netip.ParseAddr(m.Addr)
		ended := m.Status == model.Stopped || m.Status == model.Failed
		if err != nil || ended || !r.Opts.InstanceNetwork.Contains(addr) {
			continue
		}
		if subnet := netip.PrefixFrom(addr, 24).Masked().String(); !reserved(v, subnet, in) {
			return subnet, nil
		}
	}
	return r.freeSubnet(v)
}

// leavesNetwork reports whether a node gives up its /24: the cluster has another instance network now, and nothing runs
// or starts in the old one.
func (r *Area) leavesNetwork(v View, n *model.Node, in *model.RegisterNodeInput) bool {
	subnet, err := netip.ParsePrefix(n.Subnet)
	if err != nil || r.Opts.InstanceNetwork.Contains(subnet.Addr()) {
		return false
	}
	ended := func(s model.InstanceStatus) bool {
		return s == model.Stopped || s == model.Failed || s == model.Terminated
	}
	for i := range v.InstancesOn(n.UID) {
		if !ended(i.Status) {
			return false
		}
	}
	_, free := v.FreeSubnet(r.Opts.InstanceNetwork)
	runs := func(m model.InstanceReportInput) bool { return !ended(m.Status) }
	return free && !slices.ContainsFunc(in.Instances, runs)
}

// reserved reports whether a subnet belongs to another machine. A forgotten machine that joins again is recognised by
// its name, or by its boot if it has another name now.
func reserved(v View, subnet string, in *model.RegisterNodeInput) bool {
	for n := range v.NodesInSubnet(subnet) {
		if !n.Forgotten || n.ID != in.ID && (in.BootID == "" || n.BootID != in.BootID) {
			return true
		}
	}
	return false
}

// freeSubnet returns the first unused /24 of the instance network. Pruned and removed nodes keep theirs.
func (r *Area) freeSubnet(v View) (string, error) {
	if subnet, ok := v.FreeSubnet(r.Opts.InstanceNetwork); ok {
		return subnet.String(), nil
	}
	return "", base.LimitError("instance-network", "the instance network %s has no /24 left for another node: "+
		"start the server with a larger --instance-network", r.Opts.InstanceNetwork)
}

// FreeAddress returns the first free address of a node's /24, or "" when there is none. The address of a terminated
// instance becomes free after AddressRest, once no node knows it any more. Addresses in others are taken, too.
func (r *Area) FreeAddress(v View, n *model.Node, others map[string]bool) string {
	return r.FreeAddressFor(v, n, "", others)
}

// FreeAddressFor is FreeAddress for the app with a path, which also gets addresses that nodes still know as its own.
//
// Short-lived instances could use up all addresses of a node within AddressRest. So if no address is free, the result
// is the one that has rested longest among those of ephemeral instances without services. No client of the discovery
// feed can know such an address.
func (r *Area) FreeAddressFor(v View, n *model.Node, app string, others map[string]bool) string {
	subnet, err := netip.ParsePrefix(n.Subnet)
	if err != nil {
		return ""
	}
	stale := r.staleCopies()
	uses := r.addressUses(v, subnet, func(i *model.Instance) bool { return stale.hold(useBy(i), app) })
	spare, spareSince := "", time.Time{}
	addr := subnet.Addr().Next() // the node's own
	for range AddressesPerNode {
		addr = addr.Next()
		present := uses[addr.As4()[3]]
		if present.isTaken {
			continue
		}
		text := addr.String()
		if use := storedUse(v, text); others[text] || stale.hold(use, app) || r.rests(use) {
			continue
		}
		if present.spareSince.IsZero() {
			return text
		}
		if spare == "" || present.spareSince.Before(spareSince) {
			spare, spareSince = text, present.spareSince
		}
	}
	return spare
}

// presentUse says how the listed instances use an address. The zero value means that the address is free.
type presentUse struct {
	isTaken    bool
	spareSince time.Time // when an ephemeral instance without services left the address, which still rests
}

// addressUses returns the uses of the addresses in a subnet, by their last byte. isKnown reports whether a node still
// knows the address of a terminated instance.
func (r *Area) addressUses(v View, subnet netip.Prefix, isKnown func(*model.Instance) bool) (uses [256]presentUse) {
	now := r.Opts.Now()
	for holder := range v.NodesInSubnet(subnet.String()) { // the node, and its records from before it was forgotten
		for i := range v.InstancesOn(holder.UID) {
			addr, _ := netip.ParseAddr(i.Addr) // no subnet contains an invalid one
			if !subnet.Contains(addr) {
				continue
			}
			use := &uses[addr.As4()[3]]
			switch {
			case i.TerminatedAt == nil || isKnown(i):
				use.isTaken = true
			case now.Sub(*i.TerminatedAt) >= r.Opts.AddressRest:
			case !i.Ephemeral || len(v.ServicesOf(i.ID)) > 0:
				use.isTaken = true
			case i.TerminatedAt.After(use.spareSince):
				use.spareSince = *i.TerminatedAt
			}
		}
	}
	return uses
}

// RenewAddress gives an instance an address of its node's present network, if its address belongs to another network.
// An instance that the node brought along needs this before its next generation starts.
func (r *Area) RenewAddress(v View, i *model.Instance) error {
	n := v.NodeByUID(i.NodeUID)
	if n == nil || !IsOutside(n, i) {
		return nil
	}
	if i.Addr = r.FreeAddressFor(v, n, i.AppPath, nil); i.Addr == "" {
		return model.Errorf(model.NoCapacity,
			"node %s has no free address for instance %s: terminate another instance on this node first", n.ID, i.ID)
	}
	return nil
}

// IsOutside reports whether an instance has no address in its node's network, so that other nodes do not reach it.
func IsOutside(n *model.Node, i *model.Instance) bool {
	subnet, err := netip.ParsePrefix(n.Subnet)
	addr, addrErr := netip.ParseAddr(i.Addr)
	return err == nil && (addrErr != nil || !subnet.Contains(addr))
}
