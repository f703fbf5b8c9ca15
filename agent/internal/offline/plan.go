package offline

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// FileName is the file with the Plan in a state directory. It has secrets.
const FileName = "offline.json"

// Plan has the instances that a node starts when it boots and reaches no server.
type Plan struct {
	Node   model.NodeUID `json:"node"`
	BootID string        `json:"bootId"` // in which the server sent it
	// Assignments has no epoch and no revision, and nothing to stop or delete.
	Assignments model.Assignments `json:"assignments"`
	Peers       *model.Peers      `json:"peers"`
}

// Select returns the instances and services that may be started without the server.
func Select(desired *model.Assignments) model.Assignments {
	part := model.Assignments{Subnet: desired.Subnet, Volumes: desired.Volumes}
	unsettled := func(m model.VolumeMount) bool { return m.Name != "" && !isSettledVolume(desired, m.Name) }
	for _, w := range desired.Instances {
		if !w.StartsOffline || w.Desired != model.WantRunning || w.Ended || slices.ContainsFunc(w.Volumes, unsettled) {
			continue
		}
		instance := *w
		instance.Drain = 0
		instance.Services = offlineServices(w.Services)
		if !w.Idle || slices.ContainsFunc(w.Services, shouldServiceRun) {
			part.Instances = append(part.Instances, &instance)
		}
	}
	return part
}

// offlineServices returns the services for which an agent has work without the server. For a registered service without
// node ports, the agent would only run checks whose results nobody receives. Leaving such services out means that a
// registration does not rewrite the plan.
func offlineServices(assigned []*model.ServiceAssignment) (services []*model.ServiceAssignment) {
	for _, s := range assigned {
		isOnlyChecked := s.Announced && len(s.Ports()) == 0
		if !shouldServiceRun(s) || isOnlyChecked {
			continue
		}
		service := *s
		service.Drain = 0
		service.Record = ""
		services = append(services, &service)
	}
	return services
}

func shouldServiceRun(s *model.ServiceAssignment) bool {
	return s.Desired == model.WantRunning && !s.Ended
}

// isSettledVolume reports whether a volume has a confirmed id, and was neither moved nor removed.
func isSettledVolume(desired *model.Assignments, name string) bool {
	confirmed := func(o *model.VolumeAssignment) bool { return o.Name == name && o.ID != "" && !o.Superseded }
	return slices.ContainsFunc(desired.Volumes, confirmed) && !slices.Contains(desired.RemoveVolumes, name)
}
