package registry

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// OwnedVolumes returns the names of the existing volumes that belong to a persistent instance, sorted.
func (s Seen) OwnedVolumes(i *model.Instance) []string {
	return volumes.OwnedBy(s.view(), i)
}

// PlanMounts returns a warning for each volume of another persistent instance among some mounts. INVALID: a mount is.
func (s Seen) PlanMounts(in model.PlanMountsInput) ([]model.Warning, error) {
	return volumes.PlanMounts(s.view(), in)
}
