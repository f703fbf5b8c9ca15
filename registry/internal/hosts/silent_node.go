package hosts

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// The limits of the probes of one silent node.
const (
	maxProbingNodes = 3
	maxProbedPorts  = 8
)

// requestReportLag is the time within which an ingress reports a request.
const requestReportLag = 10 * time.Second

// silentPort is an address at which a silent node served.
type silentPort struct {
	address netip.AddrPort
	owner   string // as the subject of a sentence
}

// WhyStillServing returns what shows that an app serves on a node whose agent is silent, or "". Healthy nodes connect
// to its ports, which can take some seconds. Recent answers to visitors count too.
func WhyStillServing(ctx context.Context, r *Area, n *model.Node) string {
	v := r.core.View()
	replicas := unleasedReplicasOn(v, n)
	sign, isProbed := r.probePorts(ctx, v, silentPorts(ctx, v, n, replicas))
	if sign != "" {
		return sign
	}
	since := core.Later(n.StatusSince, r.now().Add(-explain.ServedFor))
	if isProbed { // the machine may just have been switched off, so only answers that keep coming count
		since = core.Later(n.StatusSince.Add(requestReportLag), r.now().Add(-requestReportLag))
	}
	for _, s := range replicas {
		at := ServedAt(r, s.Replica.AppID)
		if at.After(since) && !runsOnHealthyNode(v, s.Replica.AppID) {
			return fmt.Sprintf("%s has answered a visitor %s ago", visibleName(ctx, v, s), phrase.Ago(r.now(), at))
		}
	}
	return ""
}

// unleasedReplicasOn returns the replicas that a node may run without the server, also those that it was told to stop.
func unleasedReplicasOn(v View, n *model.Node) (replicas []*model.Service) {
	for i := range v.InstancesOn(n.UID) {
		hasEnded := i.Status == model.Terminated && n.Live() // only a live node has confirmed that
		if hasEnded || i.Lease > 0 {
			continue
		}
		for _, s := range v.ServicesOf(i.ID) {
			if s.Replica != nil && v.App(s.Replica.AppID) != nil {
				replicas = append(replicas, s)
			}
		}
	}
	return replicas
}

func runsOnHealthyNode(v View, id model.AppID) bool {
	for s := range v.ReplicasOf(id) {
		n := v.NodeByUID(state.NodeOf(v.AnyInstance(s.InstanceID)))
		if n != nil && n.Status == model.Healthy && !s.Gone() {
			return true
		}
	}
	return false
}

// visibleName returns the name of a replica's app, unless the caller may not see it.
func visibleName(ctx context.Context, v View, s *model.Service) string {
	v.Scope = state.ScopeOf(ctx)
	if a := v.App(s.Replica.AppID); a != nil {
		return core.AppPath(a)
	}
	return "an app"
}

// silentPorts returns the ports of some replicas. No route leads to the instances of a node that has left the cluster,
// so its ingress stands for them.
func silentPorts(ctx context.Context, v View, n *model.Node, replicas []*model.Service) (all []silentPort) {
	add := func(owner, host string, port int) {
		ip, err := netip.ParseAddr(host)
		address := netip.AddrPortFrom(ip, uint16(port))
		isKnown := slices.ContainsFunc(all, func(p silentPort) bool { return p.address == address })
		if err == nil && port != 0 && !isKnown && !ip.IsLoopback() && !ip.IsUnspecified() && !isOfHealthyNode(v, host) {
			all = append(all, silentPort{address, owner})
		}
	}
	for _, s := range replicas {
		for _, h := range Of(v, s.Replica.AppID) {
			if n.Live() {
				port := cmp.Or(targetOf(h, s.Replica.Release).Port, s.Port)
				add(visibleName(ctx, v, s), v.AnyInstance(s.InstanceID).Addr, port)
			} else {
				_, https := n.IngressPorts()
				add("its ingress", n.Addr, https)
			}
		}
	}
	for _, s := range replicas {
		for _, m := range s.Ports() {
			if m.Published().Protocol == model.TCP {
				add(visibleName(ctx, v, s), n.Addr, m.Port)
			}
		}
		if n.Live() {
			add(visibleName(ctx, v, s), v.AnyInstance(s.InstanceID).Addr, s.Port)
		}
	}
	return all[:min(len(all), maxProbedPorts)]
}

// isOfHealthyNode reports whether a healthy node has an address, as the replacement of a lost machine may.
func isOfHealthyNode(v View, address string) bool {
	for n := range v.LiveNodes() {
		if n.Status == model.Healthy && n.Addr == address {
			return true
		}
	}
	return false
}

// probePorts describes a port that accepts connections from a healthy node. isProbed reports whether any node has
// tried; older agents cannot.
func (r *Area) probePorts(ctx context.Context, v View, ports []silentPort) (sign string, isProbed bool) {
	ctx, cancel := context.WithTimeout(ctx, replicaProbeTime)
	defer cancel()
	nodes := slices.Collect(state.Where(v.LiveNodes(), func(n *model.Node) bool { return n.Status == model.Healthy }))
	var mu sync.Mutex
	var probes sync.WaitGroup
	for _, from := range nodes[:min(len(nodes), maxProbingNodes)] {
		for _, port := range ports {
			probes.Go(func() {
				probe := &model.ProbeRequest{Kind: model.LinkRoute, Target: port.address.String()}
				result, answered := r.sendProbe(ctx, from.UID, probe)
				if !answered {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				isProbed = true
				if result == model.ProbeConnected {
					sign = fmt.Sprintf("%s accepts connections from %s", port.owner, from.ID)
					cancel()
				}
			})
		}
	}
	probes.Wait()
	return sign, isProbed
}
