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
	former := make(map[string][]model.ServiceReportInput, len(accepted.Instances))
	for _, m := range accepted.Instances {
		former[m.Machine] = m.Services
	}
	for k := range report.Instances {
		m := &report.Instances[k]
		if reflect.DeepEqual(withoutPassedRuns(former[m.Machine]), withoutPassedRuns(m.Services)) {
			m.Services = former[m.Machine]
		}
	}
}

func withoutPassedRuns(services []model.ServiceReportInput) []model.ServiceReportInput {
	services = slices.Clone(services)
	for s := range services {
		checks := slices.Clone(services[s].Checks)
		for c := range checks {
			if checks[c].Status == model.CheckOK && checks[c].At != nil {
				checks[c].At, checks[c].Output = nil, "passed" // differs from an adopted check that has not run
			}
		}
		services[s].Checks = checks
	}
	return services
}
