package base

import "github.com/muster-cloud/muster/model"

// Format is the number of the database migration that a capability needs.
type Format int64

// The formats that all servers must have before the leader stores something new.
const (
	FormatExternalServices Format = 31
	FormatUptime           Format = 33
	FormatExternalChecks   Format = 34 // the kinds and settings that only external services have
	FormatServiceLabels    Format = 38
	FormatMaintenances     Format = 40 // as objects, of which several can cover a service
	FormatEphemeral        Format = 41
)

// ServerBelow returns a server that is known to lack a format, or nil. There is one only during an upgrade.
func (r *Core) ServerBelow(format Format) *model.Server {
	for _, server := range r.ListServers() {
		if server.HasOlderFormat && Format(server.Format) < format {
			return server
		}
	}
	return nil
}

// RequireFormat returns CONFLICT if a server lacks the format that is needed to store subject.
func (r *Core) RequireFormat(format Format, subject string) error {
	if server := r.ServerBelow(format); server != nil {
		return model.Errorf(model.Conflict, "the server %s could not store %s: upgrade it", server.Name, subject)
	}
	return nil
}
