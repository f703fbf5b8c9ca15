package projects

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// RegistersInstances reports whether a release, which may be nil, puts addresses of instances into the discovery feed.
func RegistersInstances(r *model.Release) bool {
	if r == nil {
		return false
	}
	s := model.Service{ServiceSettings: model.ServiceSettings{Port: r.Spec.Port}, Runtime: r.Spec.Runtime}
	s.SetPorts(r.Spec.Ports())
	return s.Publish == nil &&
		slices.ContainsFunc(r.Spec.RegisterWhenStable, func(e model.RegistrationSpec) bool { return e.Address == "" })
}

// NeedsFeedWarning reports whether the plan of a release should have FeedWarnings. Where nodes forward only to
// forwarded ports, they would hold for the default entry of every app, so only entries that the user has set count.
func NeedsFeedWarning(v View, former, release *model.Release) bool {
	counts := func(r *model.Release) bool {
		return RegistersInstances(r) &&
			(r.Settings.RegisterWhenStable != nil || base.ForwardingOf(v).Mode != model.ForwardPublished)
	}
	return counts(release) && !counts(former)
}

// FeedWarnings warns if no load balancer outside the cluster reaches the instances that apps of a project register.
func FeedWarnings(v View, p *model.Project, apps ...string) []model.Warning {
	isNetwork := func(caller string) bool {
		_, ok := model.CallerNetwork(caller)
		return ok
	}
	if len(apps) == 0 || !base.RefusesOutsiders(v, p.Closed) || slices.ContainsFunc(p.Allowed, isNetwork) ||
		!hosts.HasPublicNode(v) {
		return nil
	}
	return []model.Warning{{
		Code: model.WarnFeedPrivate,
		Message: "the discovery feed has addresses of " + strings.Join(apps, ", ") +
			" that a load balancer or Prometheus outside the cluster cannot reach",
		Avoid: "run muster project allow " + p.Name + " NETWORK",
	}}
}
