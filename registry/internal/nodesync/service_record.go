package nodesync

import (
	"encoding/json"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// serviceRecord is the description of a service that agents store, for a registry that has lost the service. It
// contains no values of environment variables, because those never leave the node.
type serviceRecord struct {
	// Epoch is the label of the assignment. It shows whether the present history deployed the service.
	Epoch        string                   `json:"epoch"`
	Desired      model.DesiredStatus      `json:"desired"`
	OwnsInstance bool                     `json:"ownsInstance,omitempty"`
	Announced    bool                     `json:"announced,omitempty"`
	EnvNames     []string                 `json:"envNames,omitempty"`
	Service      model.DeployServiceInput `json:"service"`
}

// recordOf returns the record of a service as JSON, or "" when it exceeds model.MaxRecordBytes.
func recordOf(v View, s *model.Service) string {
	restart, drain := s.Restart, s.DrainFor
	text, err := json.Marshal(serviceRecord{
		Epoch: v.Meta().Lineage.Label(s.DesiredRevision), Desired: s.Desired, OwnsInstance: s.OwnsInstance,
		Announced: s.Announced, EnvNames: s.EnvNames,
		Service: model.DeployServiceInput{
			Name: s.Name, DeployURL: s.DeployURL, SHA256: s.SHA256, Command: s.Command, User: s.User, Dir: s.Dir,
			Port: s.Port, Publish: s.Publish, Checks: s.Checks, StopSignal: s.StopSignal,
			Restart: &restart, RegisterWhenStable: s.RegisterWhenStable,
			StableFor: s.StableFor, RequireReachable: s.RequireReachable, DrainFor: &drain,
			Runtime: s.Runtime,
		},
	})
	if err != nil || len(text) > model.MaxRecordBytes {
		return ""
	}
	return string(text)
}

// parseRecord parses a record from an agent. It returns nil when there is none or when it is invalid.
func (r *Registry) parseRecord(text string, in model.InstanceID) *serviceRecord {
	var record serviceRecord
	if text == "" || json.Unmarshal([]byte(text), &record) != nil {
		return nil
	}
	s := &record.Service
	s.InstanceID, s.Type, s.Env, s.RequestID = &in, nil, nil, ""
	checked := *s
	if record.OwnsInstance { // it may have settings that only a new instance takes
		checked.InstanceID = nil
		checked.Type = new(model.Small)
	}
	err := checked.Validate()
	if record.Announced {
		announced := model.RegisterServiceInput{
			InstanceID: in, Name: s.Name, Port: s.Port, Publish: s.Publish, Checks: s.Checks,
			RegisterWhenStable: s.RegisterWhenStable, StableFor: s.StableFor, Ports: s.Runtime.Ports,
		}
		err = announced.Validate()
	}
	known := record.Desired == model.WantRunning || record.Desired == model.WantStopped
	if err != nil || !known || r.fleet.CheckTTLs(s.RegisterWhenStable) != nil {
		return nil
	}
	slices.Sort(record.EnvNames)
	return &record
}
