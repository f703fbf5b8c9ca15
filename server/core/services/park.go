package services

import "github.com/muster-cloud/muster/model"

// StopParkedInstance stops the instance of a parked replica whose program has ended.
func (r *Area) StopParkedInstance(v View, w *Writes, s *model.Service) {
	r.fleet.BeginStop(v, w, v.AnyInstance(s.InstanceID), "its service was stopped")
}

// ResumeParked starts a parked replica in its instance. next is a new service with the settings that it gets. After an
// error, such as a lack of room or a port that is taken, nothing is written.
func (r *Area) ResumeParked(v View, w *Writes, parked, next *model.Service) error {
	i := v.AnyInstance(parked.InstanceID)
	next.ID, next.InstanceID, next.Process = parked.ID, parked.InstanceID, parked.Process
	next.CreatedAt, next.Generation = parked.CreatedAt, parked.Generation+1
	next.NeverPublished = true
	if ports := parked.Ports(); len(ports) > 0 { // a restart keeps the ports that were assigned
		next.SetPorts(ports)
	}
	if err := r.fleet.AssignNodePorts(v, next, i); err != nil {
		return err
	}
	if _, err := r.fleet.StartGeneration(v, w, i, "a start was requested"); err != nil {
		return err
	}
	w.AssignService(next, "a start was requested")
	return nil
}
