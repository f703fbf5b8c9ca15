package registry

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// The options and dependencies of a Registry.
type (
	Deps         = base.Deps
	Agents       = base.Agents
	Feed         = base.Feed
	FeedEntry    = base.FeedEntry
	Logins       = base.Logins
	Options      = base.Options
	ImageSource  = base.ImageSource
	PullOrder    = base.PullOrder
	Servers      = base.Servers
	Certificates = base.Certificates
	MountedFiles = base.MountedFiles
)

// The defaults of Options.
const (
	DefaultSweepInterval  = base.DefaultSweepInterval
	DefaultMaxPending     = base.DefaultMaxPending
	DefaultRequestTTL     = base.DefaultRequestTTL
	DefaultTerminatedTTL  = base.DefaultTerminatedTTL
	DefaultAddressRest    = base.DefaultAddressRest
	DefaultKeepChanges    = base.DefaultKeepChanges
	DefaultKeepChangesFor = base.DefaultKeepChangesFor
	DefaultFlushInterval  = base.DefaultFlushInterval
	DefaultTombstone      = base.DefaultTombstone
	DefaultPublishFrom    = base.DefaultPublishFrom
	DefaultPublishTo      = base.DefaultPublishTo
	DefaultKeepAudit      = base.DefaultKeepAudit
	DefaultLogReaders     = base.DefaultLogReaders
	DefaultLogReadersNode = base.DefaultLogReadersNode
	DefaultReplaceAfter   = base.DefaultReplaceAfter
)

// DefaultInstanceNetwork is [base.DefaultInstanceNetwork].
const DefaultInstanceNetwork = base.DefaultInstanceNetwork

// FindInstance returns the instance with an id or name, or nil when there is none.
func (s Seen) FindInstance(idOrName string) (*model.Instance, error) {
	return s.r.Core.FindInstance(s.scope, idOrName)
}

// FindService returns the service or the lost lease with an id or name, or nil when there is none.
func (s Seen) FindService(idOrName string) (*model.Service, error) {
	return s.r.Services.FindListedService(s.scope, idOrName)
}
