package services

import (
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// existingDeployment returns the service that a deployment with ifMissing returns in place of a new one, or nil.
func existingDeployment(v View, input *model.DeployServiceInput) (*model.Service, error) {
	if !input.IfMissing {
		return nil, nil
	}
	if input.InstanceID == nil {
		return existingService(v, input.Name, func(service *model.Service) bool {
			return service.OwnsInstance && state.StoredProjectOf(v, service) == input.Project
		})
	}
	id, err := base.ResolveInstanceID(v, *input.InstanceID)
	if err != nil {
		return nil, err
	}
	return existingService(v, input.Name, func(service *model.Service) bool {
		return service.InstanceID == id && !service.Announced
	})
}

// existingRegistration returns the service that a registration with ifMissing or replace finds, or nil.
func existingRegistration(v View, input *model.RegisterServiceInput) (*model.Service, error) {
	if !input.IfMissing && !input.Replace {
		return nil, nil
	}
	id, err := base.ResolveInstanceID(v, input.InstanceID)
	if err != nil {
		return nil, err
	}
	return existingService(v, input.Name, func(service *model.Service) bool {
		return service.InstanceID == id && service.Announced
	})
}

// existingService returns the matching service with a name, or nil. It skips replicas and services that are being
// removed. CONFLICT: several match.
func existingService(v View, name string, matches func(*model.Service) bool) (*model.Service, error) {
	var found *model.Service
	var choice naming.Choice
	for service := range v.ServicesNamed(name) {
		if service.Replica != nil || !matches(service) || base.IsEnding(service, v.Instance(service.InstanceID)) {
			continue
		}
		found = service
		if !choice.Add(naming.Service(service.ID, service.Status, service.InstanceID, service.OwnsInstance)) {
			break
		}
	}
	if _, err := choice.ID(name); err != nil {
		return nil, err
	}
	return found, nil
}
