package registry

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/internal/naming"
	"github.com/muster-cloud/muster/model"
)

// FindInstance returns the instance with an id or name, or nil when there is none. CONFLICT: several have the name.
func (s Seen) FindInstance(idOrName string) (*model.Instance, error) {
	v := s.view()
	id, err := instanceID(v, model.InstanceID(idOrName))
	if err != nil {
		return nil, err
	}
	return v.Instance(id), nil
}

// FindService returns the service with an id or name, or nil when there is none. CONFLICT: several have the name.
func (s Seen) FindService(idOrName string) (*model.Service, error) {
	v := s.view()
	id, err := serviceID(v, model.ServiceID(idOrName))
	if err != nil {
		return nil, err
	}
	return v.Service(id), nil
}

// instanceID resolves an id or name within the view's scope. It returns unknown text unchanged, so that callers treat
// it like an unknown id. CONFLICT: several instances have the name.
func instanceID(v View, given model.InstanceID) (model.InstanceID, error) {
	if v.Instance(given) != nil {
		return given, nil
	}
	var choice naming.Choice
	instanceCandidates(&choice, v, string(given))
	id, err := choice.ID(string(given))
	return model.InstanceID(id), err
}

// serviceID does the same as instanceID for services.
func serviceID(v View, given model.ServiceID) (model.ServiceID, error) {
	if v.Service(given) != nil {
		return given, nil
	}
	var choice naming.Choice
	serviceCandidates(&choice, v, string(given))
	id, err := choice.ID(string(given))
	return model.ServiceID(id), err
}

// keyID does the same as instanceID for access keys.
func (r *Registry) keyID(v View, given model.KeyID) (model.KeyID, error) {
	if v.Key(given) != nil {
		return given, nil
	}
	var choice naming.Choice
	for k := range v.KeysNamed(string(given)) {
		status := r.KeyStatus(k)
		detail := string(k.Role) + ", " + string(status)
		if !choice.Add(naming.Candidate{ID: string(k.ID), Detail: detail, Ending: status != model.KeyActive}) {
			break
		}
	}
	id, err := choice.ID(string(given))
	return model.KeyID(id), err
}

// loggedID returns the id under which the change log has an object. Text in the form of an id is never a name here,
// because the log outlives its objects.
func loggedID(v View, given string) (string, error) {
	if v.LiveNode(given) != nil || naming.IsInstanceID(given) || naming.IsServiceID(given) {
		return changed(v, given), nil
	}
	var choice naming.Choice
	serviceCandidates(&choice, v, given)
	instanceCandidates(&choice, v, given)
	if id, err := choice.ID(given); id != given {
		return id, err
	}
	if a := findApp(v, model.AppID(given)); a != nil {
		return string(a.ID), nil
	}
	return changed(v, given), nil
}

func instanceCandidates(choice *naming.Choice, v View, name string) {
	for i := range v.InstancesNamed(name) {
		if i.Status == model.Terminated {
			continue
		}
		var node model.NodeID
		if n := v.NodeByUID(i.NodeUID); n != nil {
			node = n.ID
		}
		c := naming.Instance(i.ID, i.Status, node)
		c.Ending = c.Ending || endsWith(v, i.ID)
		if !choice.Add(c) {
			return
		}
	}
}

func serviceCandidates(choice *naming.Choice, v View, name string) {
	for s := range v.ServicesNamed(name) {
		if !s.Gone() && !choice.Add(naming.Service(s.ID, s.Status, s.InstanceID, s.OwnsInstance)) {
			return
		}
	}
}

// withInstanceID returns a filter in which the name of an instance is replaced by its id.
func withInstanceID(v View, f *model.ServiceFilter) (*model.ServiceFilter, error) {
	if f == nil || f.InstanceID == nil {
		return f, nil
	}
	id, err := instanceID(v, *f.InstanceID)
	resolved := *f
	resolved.InstanceID = &id
	return &resolved, err
}

// targetIDs returns the ids of the service, the instance and the access key of a name; none for an id.
func (r *Registry) targetIDs(name string) ([]string, error) {
	v := r.View()
	if v.LiveNode(name) != nil || naming.IsInstanceID(name) || naming.IsServiceID(name) || naming.IsKeyID(name) {
		return nil, nil
	}
	service, serviceErr := serviceID(v, model.ServiceID(name))
	instance, instanceErr := instanceID(v, model.InstanceID(name))
	key, keyErr := r.keyID(v, model.KeyID(name))
	if err := cmp.Or(serviceErr, instanceErr, keyErr); err != nil {
		return nil, err
	}
	ids := []string{string(service), string(instance), string(key)}
	return slices.DeleteFunc(ids, func(id string) bool { return id == name }), nil
}

// withKeyID returns a filter in which the name of an access key is replaced by its id.
func (r *Registry) withKeyID(f *model.AuditFilter) (*model.AuditFilter, error) {
	if f == nil || f.Key == nil || naming.IsKeyID(*f.Key) {
		return f, nil
	}
	id, err := r.keyID(r.View(), model.KeyID(*f.Key))
	resolved := *f
	resolved.Key = new(string(id))
	return &resolved, err
}
