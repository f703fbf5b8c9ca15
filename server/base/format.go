package base

import "github.com/muster-cloud/muster/model"

// Format is the number of the database migration that a capability needs.
type Format int64

// The formats that all servers must have before the leader stores or sends something new.
const (
	FormatAttach              Format = 43 // also the records in assignments
	FormatTeams               Format = 43 // plain objects in projects, and the selectors of alerts
	FormatStandingMaintenance Format = 43
)

// RequireFormat returns CONFLICT if a server is known to lack the format that is needed to store subject. Such a server
// exists only during an upgrade. Call it for each capability that the last release could not read.
func (r *Core) RequireFormat(format Format, subject string) error {
	for _, server := range r.ListServers() {
		if server.HasOlderFormat && Format(server.Format) < format {
			return model.Errorf(model.Conflict, "the server %s could not store %s: upgrade it", server.Name, subject)
		}
	}
	return nil
}
