package agent

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// refreshBeats is the number of heartbeats after which new runs of checks that still pass are reported.
const refreshBeats = 6

// keepPassedRuns gives the instances of a report their services from the accepted one, if those differ only by new runs
// of checks that still pass. Each run has another time and often another output.
func keepPassedRuns(accepted, report *model.ReportInstancesInput) {
	previous := make(map[string][]model.ServiceReportInput, len(accepted.Instances))
	for _, instance := range accepted.Instances {
		previous[instance.Machine] = instance.Services
	}
	for k := range report.Instances {
		instance := &report.Instances[k]
		if reflect.DeepEqual(withoutPassedRuns(previous[instance.Machine]), withoutPassedRuns(instance.Services)) {
			instance.Services = previous[instance.Machine]
		}
	}
}

func withoutPassedRuns(services []model.ServiceReportInput) []model.ServiceReportInput {
	services = slices.Clone(services)
	for i := range services {
		checks := slices.Clone(services[i].Checks)
		for k := range checks {
			if checks[k].Status == model.CheckOK && checks[k].At != nil {
				checks[k].At, checks[k].Output = nil, "passed" // differs from an adopted check that has not run
			}
		}
		services[i].Checks = checks
	}
	return services
}
