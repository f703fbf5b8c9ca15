package disaster

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// describeLeftOut returns warnings about the data outside of volumes. The disks of replicas, jobs and ephemeral
// instances don't count, because each new one begins empty.
func describeLeftOut(v View) (warnings []string) {
	var instances, paths []string
	for i := range v.Instances() {
		if i.Desired == model.WantTerminated || i.Status == model.Terminated {
			continue
		}
		if i.AppPath == "" && i.Root == nil && !i.Ephemeral && base.ReplicaIn(v, i) == nil {
			instances = append(instances, fmt.Sprintf("%s (%s)", i.Name, i.ID))
		}
		for _, m := range i.Volumes {
			if m.HostPath != "" && !m.ReadOnly {
				paths = append(paths, m.HostPath)
			}
		}
	}
	if len(instances) > 0 {
		warnings = append(warnings, "the disks of these instances have no backup, so keep their data in volumes: "+
			base.JoinFirst(instances, ", "))
	}
	if len(paths) > 0 {
		slices.Sort(paths)
		warnings = append(warnings, "these bind mounts have no backup, so back them up yourself: "+
			base.JoinFirst(slices.Compact(paths), ", "))
	}
	return warnings
}
