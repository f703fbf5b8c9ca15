package projects

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/network"
)

// hasPublicNode reports whether a machine publishes ports at all of its addresses, unlike that of a trial cluster.
func hasPublicNode(v View) bool {
	for n := range v.LiveNodes() {
		if at := n.PublishAddress(); network.FollowsDirectory(n) && (at == "" || at == "0.0.0.0") {
			return true
		}
	}
	return false
}

// PublicPortWarnings names the ports that a release newly publishes at all addresses, unless it asks for 0.0.0.0.
func PublicPortWarnings(v View, a *model.App, former, release *model.Release) []model.Warning {
	var public, private []string
	for _, m := range release.Spec.Ports() {
		wasPublic := slices.ContainsFunc(former.Spec.Ports(), func(old model.PortMapping) bool {
			return old.NodePort() == m.NodePort() && old.Size() >= m.Size() && (m.Port != 0 || old.Target == m.Target) &&
				cmp.Or(old.Address, "0.0.0.0") == "0.0.0.0"
		})
		if m.Address == "" && !wasPublic {
			public = append(public, m.String())
			m.Address = "127.0.0.1"
			private = append(private, m.String())
		}
	}
	if len(public) == 0 || !hasPublicNode(v) {
		return nil
	}
	return []model.Warning{{
		Code: model.WarnPortPublic,
		Message: fmt.Sprintf("%s publishes %s at all addresses of its machine, where a firewall's rules for incoming "+
			"connections do not cover it", a.Name, strings.Join(public, ", ")),
		Avoid:       "publish " + strings.Join(private, ", ") + " instead; other apps need no published port",
		Acknowledge: "do nothing",
	}}
}

// RegistersInstances reports whether a release, which may be nil, puts addresses of instances into the discovery feed.
func RegistersInstances(r *model.Release) bool {
	if r == nil {
		return false
	}
	s := model.Service{Port: r.Spec.Port, Runtime: r.Spec.Runtime}
	s.SetPorts(r.Spec.Ports())
	return s.Publish == nil &&
		slices.ContainsFunc(r.Spec.RegisterWhenStable, func(e model.RegistrationSpec) bool { return e.Address == "" })
}

// NeedsFeedWarning reports whether the plan of a release should have FeedWarnings. Where nodes forward only to
// published ports, they would hold for the default entry of every app, so only entries that the user has set count.
func NeedsFeedWarning(v View, former, release *model.Release) bool {
	counts := func(r *model.Release) bool {
		return RegistersInstances(r) &&
			(r.Settings.RegisterWhenStable != nil || core.ForwardingOf(v).Mode != model.ForwardPublished)
	}
	return counts(release) && !counts(former)
}

// FeedWarnings warns if no load balancer outside the cluster reaches the instances that apps of a project register.
func FeedWarnings(v View, p *model.Project, apps ...string) []model.Warning {
	isNetwork := func(caller string) bool {
		_, ok := model.CallerNetwork(caller)
		return ok
	}
	if len(apps) == 0 || !core.RefusesOutsiders(v, p.Closed) || slices.ContainsFunc(p.Allowed, isNetwork) ||
		!hasPublicNode(v) {
		return nil
	}
	return []model.Warning{{
		Code: model.WarnFeedPrivate,
		Message: "the discovery feed has addresses of " + strings.Join(apps, ", ") +
			" that a load balancer or Prometheus outside the cluster cannot reach",
		Avoid:       "run muster project allow " + p.Name + " NETWORK",
		Acknowledge: "do nothing",
	}}
}
