package confine

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
)

// checkInstance judges an instance that is new, should run, or has other settings. Stopping needs no grant.
func (r *review) checkInstance(after View, i *model.Instance) {
	was := r.before.AnyInstance(i.ID)
	if was == nil || i.Desired == model.WantRunning || hasOtherSettings(r.before, was, i) {
		r.checkWorkload(after, r.ofInstance(after, i)...)
	}
}

func hasOtherSettings(v View, was, is *model.Instance) bool {
	return fleet.SettingsVersion(v, was) != fleet.SettingsVersion(v, is) ||
		was.Confined != is.Confined || was.KeepsSysAdmin != is.KeepsSysAdmin
}

// checkService judges a changed service. Its labels, results and maintenance give no power, and neither does its end.
func (r *review) checkService(after View, s *model.Service) {
	was := r.before.Service(s.ID)
	instance := after.AnyInstance(s.InstanceID)
	if s.Gone() || s.Desired == model.WantTerminated || instance != nil && instance.Desired == model.WantTerminated {
		return
	}
	r.checkCoverage(was, s)
	switch {
	case s.Desired != model.WantRunning, was != nil && hasSameSettings(was, s):
	case s.External != nil:
		r.checkExternal(after, was, s)
	case was == nil && s.Replica == nil && !s.OwnsInstance && instance.Project == "":
		// A bare name finds such a service from every project, as it finds the replica.
		r.refuse("add a service to %s, which belongs to an app or a job: use an instance of its own", instance.ID)
	default:
		r.checkWorkload(after, r.ofInstance(after, instance)...)
	}
}

// hasSameSettings reports whether two records of a service differ at most in labels, maintenance and check results.
func hasSameSettings(a, b *model.Service) bool {
	settings := func(s *model.Service) *model.Service {
		s = s.Clone()
		s.Labels, s.RelabeledAt, s.Maintenance, s.Revision = nil, nil, nil, 0
		s.Health, s.HealthReason, s.CheckResults = "", "", nil
		if e := s.External; e != nil {
			s.External = &model.External{Address: e.Address, NodeUID: e.NodeUID, ByAdmin: e.ByAdmin, Project: e.Project}
		}
		return s
	}
	return reflect.DeepEqual(settings(a), settings(b))
}

// checkExternal keeps the key from choosing where the server connects. was is nil for a new service.
func (r *review) checkExternal(after View, was, s *model.Service) {
	checks := slices.Concat(s.Checks, cmp.Or(was, s).Checks)
	if slices.ContainsFunc(checks, model.Check.Connects) {
		r.refuse("add or change %s, because the server would run its checks: use only TTL checks, register it in an "+
			"instance, or ask an OPERATOR", s.Name)
	}
	r.checkWorkload(after, ofService(s.Name, s, true))
}

// checkCoverage refuses the end of a maintenance that no key of the project has set. was is nil for a new service.
func (r *review) checkCoverage(was, s *model.Service) {
	if was == nil {
		return
	}
	for _, m := range state.MaintenancesOf(r.before, was) {
		isKept := func(ref model.MaintenanceRef) bool { return ref.ID == m.ID }
		if m.Scope.Project != r.Scope.Project && !slices.ContainsFunc(base.ValueOrZero(s.Maintenance).Coverage.By, isKept) {
			r.refuse("end the maintenance %s, which an OPERATOR has set", m.ID)
		}
	}
}

// followsOwnService reports whether the change of another key's maintenance only follows from the return or the end of
// one of the project's services.
func (r *review) followsOwnService(after View, c *model.Change) bool {
	m := state.Kind[model.Maintenance](c.Kind).Changed(c)
	was := state.Maintenance(r.before, m.ID)
	switch {
	case was == nil:
		return false
	case c.Deleted && !m.IsStanding: // it has lost its last service, which checkCoverage judges
		return true
	case m.Target.ServiceID == nil:
		return false
	}
	after.Scope = r.scope
	s := after.Service(*m.Target.ServiceID)
	if s == nil || !c.Deleted {
		return s != nil && m.Edition == was.Edition
	}
	return s.External == nil && base.IsEnding(s, after.AnyInstance(s.InstanceID))
}

// ofInstance returns the instance, and each of its services.
func (k Key) ofInstance(v View, i *model.Instance) []workload {
	w := workload{name: cmp.Or(i.AppPath, i.Name), image: imageOf(v, i), isConfined: i.Confined || i.UserNamespace}
	w.spec.Image, w.spec.Volumes, w.spec.Capabilities = i.BaseImage, i.Volumes, i.AddedCapabilities
	isPlain := i.Project != ""
	if isPlain {
		// Its launch has confined it unless the request said otherwise, or the image needs no confinement.
		w.isConfined = w.isConfined || !i.KeepsSysAdmin && !i.HasUnchosenSysAdmin()
		w.namedImage = k.imageNamed(v, i.BaseImage)
	}
	all := []workload{w}
	for _, s := range state.LiveServicesOf(v, i.ID) {
		all = append(all, ofService(w.name, s, isPlain))
	}
	return all
}

// imageNamed returns the image that a name means now or will mean after an import, or nil for the one of all nodes.
func (k Key) imageNamed(v View, name string) *model.Image {
	if image := state.FindImage(v, name, k.DefaultRegistry); image != nil || name == model.DefaultImage {
		return image
	}
	return &model.Image{Name: name}
}

// ofService returns what a service adds to its instance. The ports, entries and checks of a replica are judged with its
// release, before its node has chosen numbers.
func ofService(name string, s *model.Service, isPlain bool) workload {
	spec := model.DeployServiceInput{Name: s.Name, DeployURL: s.DeployURL, Runtime: s.Runtime}
	spec.Runtime.Ports = nil
	if isPlain {
		requested := fleet.WithoutAssignedPorts(s)
		spec.Port, spec.Publish, spec.Runtime.Ports = s.Port, requested.Publish, requested.Runtime.Ports
		spec.Checks, spec.RegisterWhenStable = s.Checks, s.RegisterWhenStable
	}
	return workload{name: name, spec: spec}
}

// plainWorkloads returns the plain instances and services of the key's project.
func (k Key) plainWorkloads(v View) (all []workload) {
	for i := range state.PlainInstancesIn(v, k.Scope.Project) {
		all = append(all, k.ofInstance(v, i)...)
	}
	for s := range state.ExternalServicesIn(v, k.Scope.Project) {
		all = append(all, ofService(s.Name, s, true))
	}
	return all
}
