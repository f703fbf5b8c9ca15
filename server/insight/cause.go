package insight

import "github.com/muster-cloud/muster/model"

// CauseDepth is the number of an object's newest changes that Cause needs.
const CauseDepth = 8

// Cause returns the newest of an object's changes that changed its status or health, or else the newest. changes has
// the newest first.
func Cause(changes []*model.Change) *model.Change {
	for k, change := range changes {
		switch {
		case change.Status != change.PreviousStatus,
			change.Service != nil && change.Previous != nil && change.Previous.Health != change.Service.Health,
			change.Node != nil && change.Previous != nil && change.Previous.Schedulable != change.Node.Schedulable,
			change.Node != nil && k+1 < len(changes) &&
				len(changes[k+1].Node.Conditions) != len(change.Node.Conditions):
			return change
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return changes[0]
}
