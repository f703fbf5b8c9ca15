package reporting

import (
	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
)

// KeepPassedRuns gives the instances of a report their services from the accepted one, if those differ only by new runs
// of checks that still pass. Each run has another time and often another output.
func KeepPassedRuns(accepted, report *model.ReportInstancesInput) {
	previous := make(map[string][]model.ServiceReportInput, len(accepted.Instances))
	for _, instance := range accepted.Instances {
		previous[instance.Machine] = instance.Services
	}
	for k := range report.Instances {
		instance := &report.Instances[k]
		if nodelink.SameServices(previous[instance.Machine], instance.Services, sameButPassedRuns) {
			instance.Services = previous[instance.Machine]
		}
	}
}

// sameButPassedRuns reports whether two results are equal, apart from the time and the output of a run that has passed.
func sameButPassedRuns(a, b model.CheckResult) bool {
	haveRun := a.At != nil && b.At != nil // an adopted check is OK before its first run
	if a.Status == model.CheckOK && haveRun {
		a.At, a.Output = b.At, b.Output
	}
	return nodelink.SameCheck(a, b)
}
