package agent

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// refreshBeats is the number of heartbeats after which new runs of checks that still pass are reported.
const refreshBeats = 6

// isNews reports whether a report has to be sent after the accepted one, which may be nil. Each run of a check has
// another time and often another output. For checks that still pass, those count only with refresh.
func isNews(accepted, report *model.ReportInstancesInput, refresh bool) bool {
	if accepted == nil || refresh {
		return !reflect.DeepEqual(accepted, report)
	}
	return !reflect.DeepEqual(withoutPassedRuns(*accepted), withoutPassedRuns(*report))
}

func withoutPassedRuns(r model.ReportInstancesInput) model.ReportInstancesInput {
	r.Instances = slices.Clone(r.Instances)
	for i := range r.Instances {
		services := slices.Clone(r.Instances[i].Services)
		for s := range services {
			checks := slices.Clone(services[s].Checks)
			for c := range checks {
				if checks[c].Status == model.CheckOK && checks[c].At != nil {
					checks[c].At, checks[c].Output = nil, "passed" // differs from an adopted check that has not run
				}
			}
			services[s].Checks = checks
		}
		r.Instances[i].Services = services
	}
	return r
}
