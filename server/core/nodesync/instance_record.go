package nodesync

import (
	"encoding/json"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// instanceRecord is what a node keeps for a server that has lost an instance, as after a restore from a backup. It has
// only settings that never change, because the node stores it once, at the launch.
type instanceRecord struct {
	Ephemeral   bool           `json:"ephemeral,omitempty"`
	MaxLifetime *time.Duration `json:"maxLifetime,omitempty"`
	ExpiresAt   *time.Time     `json:"expiresAt,omitempty"`
	Project     string         `json:"project,omitempty"`
	Isolated    bool           `json:"isolated,omitempty"` // its project is
}

// instanceRecordOf returns the record for the assignment of an instance, or "" if it needs none. A server of 0.13.0
// refuses a report with a record, so there is none while such a server could become the leader.
func (r *Area) instanceRecordOf(v View, instance *model.Instance) string {
	record := instanceRecord{
		Ephemeral:   instance.Ephemeral,
		MaxLifetime: instance.MaxLifetime,
		ExpiresAt:   instance.ExpiresAt,
		Project:     instance.Project,
		Isolated:    instance.Project != "" && filterOf(v, instance.Project).Isolated,
	}
	if record == (instanceRecord{}) || r.RequireFormat(base.FormatAttach, "a record") != nil {
		return ""
	}
	text, _ := json.Marshal(record) // cannot fail for these types
	return string(text)
}

// parseInstanceRecord returns the zero value for a record that no server can have written.
func parseInstanceRecord(text string) (record instanceRecord) {
	if json.Unmarshal([]byte(text), &record) != nil {
		return instanceRecord{}
	}
	isStoredForm := record.Project == model.ProjectName(record.Project) && record.Project != model.DefaultProject
	if !isStoredForm || model.CheckProjectName("project", record.Project) != nil {
		record.Project = ""
	}
	return record
}

// applyInstanceRecord gives a found instance the settings in the record that its node has reported.
func applyInstanceRecord(found *model.Instance, text string) {
	record := parseInstanceRecord(text)
	if found.OwnerPath() == "" && found.Root == nil {
		found.Project = record.Project
	}
	found.Ephemeral = record.Ephemeral && found.Root == nil
	if found.Ephemeral && record.MaxLifetime != nil && record.ExpiresAt != nil {
		found.MaxLifetime, found.ExpiresAt = record.MaxLifetime, record.ExpiresAt
	}
}
