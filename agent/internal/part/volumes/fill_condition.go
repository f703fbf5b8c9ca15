package volumes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// FindWithheld returns FILES_WITHHELD for the running machines that lack the changes of a local path. It reads the
// records of a machine's volumes once, because fills precede its launch. Calls must not overlap.
func (p *Part) FindWithheld() (found []model.NodeConditionInput) {
	host, fills := p.o.Driver.(fillHost)
	known := p.withheld
	reported := p.node.AcceptedReport()
	desired, _ := p.node.Assignments()
	if !fills || desired == nil || reported == nil {
		return slices.Concat(slices.Collect(maps.Values(known))...)
	}
	running := map[string]bool{}
	for _, m := range reported.Instances {
		running[m.Machine] = m.Status == model.Running
	}
	maps.DeleteFunc(known, func(machine string, _ []model.NodeConditionInput) bool { return !running[machine] })
	for _, i := range desired.Instances {
		if !running[i.Machine] {
			continue
		}
		if before, read := known[i.Machine]; !read || before != nil { // another app's launch may have applied them
			known[i.Machine] = readWithheld(host, i.ID, i.Runtime.VolumeFills)
		}
		found = append(found, known[i.Machine]...)
	}
	return found
}

func readWithheld(host fillHost, id model.InstanceID, fills []model.VolumeFill) []model.NodeConditionInput {
	for _, f := range fills {
		dir, err := volumePath(host, f.Volume)
		if err != nil {
			continue
		}
		if names := volumefill.Withheld(dir); len(names) > 0 {
			return []model.NodeConditionInput{{
				Code:   model.FilesWithheld,
				Object: string(id),
				Message: fmt.Sprintf("the local changes for the volume %s were not applied, because it was not safe "+
					"to change %q: run muster up again, which shows the options", f.Volume, names[0]),
			}}
		}
	}
	return nil
}
