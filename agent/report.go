package agent

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
)

// sendReports sends a report to the registry whenever the state of the node may have changed. A report that failed is
// not sent again: the next one has the newest state.
func (a *Agent) sendReports(ctx context.Context) error {
	return a.runWhenDue(ctx, a.reportDue.signal, "a report failed", a.rateLimited(a.sendReport, a.reportAwaited))
}

// sendReport sends a report, unless the registry has already accepted the same one.
func (a *Agent) sendReport(ctx context.Context) error {
	if !a.isRegistered() {
		return nil // registering triggers a report
	}
	report, isRefreshDue, err := a.nextReport(ctx)
	if err != nil {
		a.reportDue.Raise() // the retry has to examine the whole node too
		return err
	}
	self, _ := a.identity()
	report.UID, report.Incarnation = self.UID, self.Incarnation
	a.mu.Lock()
	isRefreshDue = isRefreshDue || a.state.accepted == nil
	if !isRefreshDue {
		keepPassedRuns(a.state.accepted, report)
	}
	if reflect.DeepEqual(a.state.accepted, report) {
		a.mu.Unlock()
		return nil
	}
	a.state.sequence++
	if isRefreshDue {
		a.state.reportedAt = time.Now()
	}
	sent := *report
	sent.Sequence = a.state.sequence
	a.mu.Unlock()
	remove, err := a.options.Registry.ReportInstances(ctx, sent)
	a.mu.Lock()
	a.state.acceptedSequence = sent.Sequence
	a.state.accepted = report // without its sequence, to compare it with the next one
	if err != nil {
		a.state.accepted = nil // the registry may have accepted it
	}
	a.mu.Unlock()
	if err != nil {
		return err
	}
	a.markForRemoval(remove)
	a.volumes.FetchConfirmedIDs(report.VolumeDirectories)
	return nil
}

// nextReport returns the present state of the node. isRefreshDue reports that the server should get the newest runs of
// all checks.
//
// Programs change the status of registered services far more often than anything else changes on a node. Such a change
// says nothing about machines, images or volumes, so its report repeats those from the accepted report.
func (a *Agent) nextReport(ctx context.Context) (_ *model.ReportInstancesInput, isRefreshDue bool, err error) {
	refreshInterval := refreshBeats * a.interval()
	a.mu.Lock()
	machine := a.reportDue.take() // under mu: see applyServices
	accepted, applied := a.state.accepted, a.state.fromServer(a.state.applied)
	isRefreshDue = accepted == nil || time.Since(a.state.reportedAt) >= refreshInterval
	a.mu.Unlock()
	if machine != "" && applied != nil && !isRefreshDue {
		if report := a.withPresentServices(accepted, machine); report != nil {
			report.Epoch, report.AppliedRevision = applied.Epoch, applied.DesiredRevision
			return report, false, nil
		}
	}
	report, err := a.buildReport(ctx)
	return report, isRefreshDue, err
}

// withPresentServices returns a copy of a report with the present status of one machine's services. It returns nil if
// the report lacks that machine, or if the output of checks would have to be shortened.
func (a *Agent) withPresentServices(accepted *model.ReportInstancesInput, machine string) *model.ReportInstancesInput {
	k := slices.IndexFunc(accepted.Instances, func(r model.InstanceReportInput) bool { return r.Machine == machine })
	if k < 0 {
		return nil
	}
	report := new(*accepted)
	report.Instances = slices.Clone(accepted.Instances)
	report.Instances[k].Services = a.services.Reports(machine)
	if _, total := measureCheckOutputs(report.Instances); total > maxCheckOutputs {
		return nil
	}
	a.addServiceRecords(report.Instances, machine)
	return report
}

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
