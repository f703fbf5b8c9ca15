package appstate

import "github.com/muster-cloud/muster/model"

// Add appends the object of a change to a state. It leaves out keys and tokens.
func Add(s *model.State, c *model.Change) {
	s.Nodes, s.Instances, s.Services = with(s.Nodes, c.Node), with(s.Instances, c.Instance), with(s.Services, c.Service)
	s.Conditions, s.Images = with(s.Conditions, c.Condition), with(s.Images, c.Image)
	s.Entries = with(s.Entries, c.Entry)
	s.Apps, s.Releases = with(s.Apps, c.App), with(s.Releases, c.Release)
	s.VolumeRecords, s.VolumeJobs = with(s.VolumeRecords, c.VolumeRecord), with(s.VolumeJobs, c.VolumeJob)
	s.Objects = with(s.Objects, c.Stored)
}

func with[T any](list []*T, object *T) []*T {
	if object == nil {
		return list
	}
	return append(list, object)
}
