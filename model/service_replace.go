package model

// AsUpdate returns an update after which a service has exactly the settings of the registration.
func (in *RegisterServiceInput) AsUpdate(id ServiceID) UpdateServiceInput {
	update := UpdateServiceInput{
		ID:                 id,
		Port:               new(in.Port),
		Publish:            in.Publish,
		Ports:              in.Ports,
		Checks:             append([]Check{}, in.Checks...),
		RegisterWhenStable: in.RegisterWhenStable,
		ResetEntries:       in.RegisterWhenStable == nil,
		StableFor:          new(in.StableFor),
		RequireReachable:   new(in.RequireReachable),
		RemoveAfter:        new(in.RemoveAfter),
	}
	if in.Publish == nil && in.Ports == nil {
		update.Ports = []PortMapping{}
	}
	if in.IsExternal() {
		update.Address, update.NodeID = new(in.Address), new(in.NodeID)
	}
	return update
}
