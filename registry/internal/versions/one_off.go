package versions

import "github.com/muster-cloud/muster/model"

// ForOneOff returns the settings of a one-off instance, with the default size of applied projects.
func ForOneOff(in model.DeployAppInput) model.DeployAppInput {
	if in.Type == nil {
		in.CPULimit, in.CPUReservation = defaultSize(in.CPULimit, in.CPUReservation, model.DefaultCPUReservation)
		in.MemLimitMB, in.MemReservationMB = defaultSize(in.MemLimitMB, in.MemReservationMB,
			model.DefaultMemReservationMB)
	}
	in.Replace = true
	in.Checks = []model.Check{}
	return in
}
