package simulation_test

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// coverageOracle derives from the change log which maintenances cover which services. It reads neither
// Service.Maintenance nor any function of the server.
type coverageOracle struct {
	maintenances map[model.MaintenanceID]*model.Maintenance
	services     map[model.ServiceID]*model.Service // also those whose records are gone
	instances    map[model.InstanceID]*model.Instance
	isForgotten  map[model.ServiceID]bool
	covering     map[model.ServiceID]map[model.MaintenanceID]bool
	endedFor     map[model.ServiceID]bool // a request may have ended a maintenance for it, or for its predecessor
}

func (o *coverageOracle) read(row *model.Change) {
	switch {
	case row.Kind == model.KindInstance:
		o.instances[row.Instance.ID] = row.Instance
	case row.Kind == model.KindService:
		if o.services[row.Service.ID] == nil {
			o.succeed(row.Service)
		}
		o.services[row.Service.ID], o.isForgotten[row.Service.ID] = row.Service, row.Deleted
	case row.Kind == model.KindMaintenance:
		m := new(model.Maintenance)
		_ = json.Unmarshal([]byte(row.Stored.Body), m) // a failure leaves the coverage different
		if o.maintenances[m.ID] = m; row.Deleted {
			delete(o.maintenances, m.ID)
		}
	default:
		return
	}
	for _, m := range o.maintenances {
		for _, s := range o.services {
			if !m.IsPlanned && o.matches(m, s) {
				o.covering[s.ID][m.ID] = true
			}
		}
	}
}

// succeed gives a new service the maintenances of the last removed one at its address. Only external services return
// in the simulation.
func (o *coverageOracle) succeed(s *model.Service) {
	o.covering[s.ID] = map[model.MaintenanceID]bool{}
	for id, old := range o.services {
		isSame := s.External != nil && old.Name == s.Name && old.Address() == s.Address() && old.Port == s.Port
		if isSame && o.projectOf(old) == o.projectOf(s) && old.Gone() && !o.isForgotten[id] {
			maps.Copy(o.covering[s.ID], o.covering[id])
			clear(o.covering[id])
			o.endedFor[s.ID] = o.endedFor[s.ID] || o.endedFor[id]
		}
	}
}

func (o *coverageOracle) projectOf(s *model.Service) string {
	if s.External != nil {
		return s.External.Project
	}
	return o.instances[s.InstanceID].Project
}

func (o *coverageOracle) matches(m *model.Maintenance, s *model.Service) bool {
	absent := []model.ServiceStatus{model.ServiceRemoving, model.ServiceRemoved, model.ServiceUnknown}
	switch {
	case s.Replica != nil, s.IsPlaceholder(), o.isForgotten[s.ID], slices.Contains(absent, s.Status):
		return false
	case m.Scope.Project != "" && m.Scope.Project != o.projectOf(s):
		return false
	case m.Target.ServiceID != nil:
		return *m.Target.ServiceID == s.ID
	case m.Target.Selector != nil:
		return s.Labels.Matches(m.Target.Selector)
	case s.External != nil:
		return s.External.NodeUID == m.Target.NodeUID
	}
	return o.instances[s.InstanceID].NodeUID == m.Target.NodeUID
}

// verifyCoverage checks that a service is covered exactly by the present maintenances that have matched it or its
// predecessor. It may lack one only if somebody has ended a maintenance for it.
func (c *cluster) verifyCoverage() {
	o := coverageOracle{
		maintenances: map[model.MaintenanceID]*model.Maintenance{},
		services:     map[model.ServiceID]*model.Service{},
		instances:    map[model.InstanceID]*model.Instance{},
		isForgotten:  map[model.ServiceID]bool{},
		covering:     map[model.ServiceID]map[model.MaintenanceID]bool{},
		endedFor:     map[model.ServiceID]bool{},
	}
	for id := range c.maintenanceEndedFor.Range {
		o.endedFor[id.(model.ServiceID)] = true
	}
	for _, row := range c.changeLog.since(0) {
		o.read(row)
	}
	for id, s := range o.services {
		if s.Gone() || s.Status == model.ServiceRemoving || o.isForgotten[id] {
			continue
		}
		isShown := map[model.MaintenanceID]bool{}
		if s.Maintenance != nil {
			for _, ref := range s.Maintenance.Coverage.By {
				isShown[ref.ID] = true
			}
		}
		for m := range o.maintenances {
			if want := o.covering[id][m]; isShown[m] != want && !(want && o.endedFor[id]) {
				c.fault("that %s covers %s is %t: %s", encoded(o.maintenances[m]), id, isShown[m], encoded(s))
			}
		}
	}
}
