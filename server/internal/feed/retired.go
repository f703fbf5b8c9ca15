package feed

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/server/core/discovery"
)

// The registry finds this ability by a type assertion.
var _ discovery.FeedRetirer = (*Discovery)(nil)

// Retire removes entries with markers that tell readers not to keep them.
func (d *Discovery) Retire(entries []*model.Registration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.feed == nil {
		return // not open: the registry does not run yet
	}
	subjects := make([]string, len(entries))
	for i, entry := range entries {
		subjects[i] = registration.Subject(entry)
	}
	d.feed.Retire(subjects...)
}
