package fleet

import (
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// existingInstance returns the instance that a launch with ifMissing returns in place of a new one, or nil. CONFLICT:
// several have the name.
func existingInstance(v View, in *model.LaunchInstanceInput) (*model.Instance, error) {
	if !in.IfMissing {
		return nil, nil
	}
	var found *model.Instance
	var choice naming.Choice
	for i := range v.InstancesNamed(in.Name) {
		isEnding := i.Desired == model.WantTerminated || i.Status == model.Terminated ||
			core.EndsWithService(v, i.ID)
		if isEnding || core.ReplicaIn(v, i) != nil {
			continue
		}
		found = i
		if !choice.Add(naming.Instance(i.ID, i.Status, "")) {
			break
		}
	}
	if _, err := choice.ID(in.Name); err != nil {
		return nil, err
	}
	return found, nil
}

// existingDeployment returns the service that a deployment with ifMissing returns in place of a new one, or nil.
func existingDeployment(v View, in *model.DeployServiceInput) (*model.Service, error) {
	if !in.IfMissing {
		return nil, nil
	}
	if in.InstanceID == nil {
		return existingService(v, in.Name, func(s *model.Service) bool { return s.OwnsInstance })
	}
	id, err := core.ResolveInstanceID(v, *in.InstanceID)
	if err != nil {
		return nil, err
	}
	return existingService(v, in.Name, func(s *model.Service) bool { return s.InstanceID == id && !s.Announced })
}

// existingRegistration returns the service that a registration with ifMissing returns in place of a new one, or nil.
func existingRegistration(v View, in *model.RegisterServiceInput) (*model.Service, error) {
	if !in.IfMissing {
		return nil, nil
	}
	id, err := core.ResolveInstanceID(v, in.InstanceID)
	if err != nil {
		return nil, err
	}
	return existingService(v, in.Name, func(s *model.Service) bool { return s.InstanceID == id && s.Announced })
}

// existingService returns the matching service with a name, or nil. It skips replicas and services that are being removed. CONFLICT: several match.
func existingService(v View, name string, matches func(*model.Service) bool) (*model.Service, error) {
	var found *model.Service
	var choice naming.Choice
	for s := range v.ServicesNamed(name) {
		if s.Replica != nil || !matches(s) || core.IsEnding(s, v.Instance(s.InstanceID)) {
			continue
		}
		found = s
		if !choice.Add(naming.Service(s.ID, s.Status, s.InstanceID, s.OwnsInstance)) {
			break
		}
	}
	if _, err := choice.ID(name); err != nil {
		return nil, err
	}
	return found, nil
}
