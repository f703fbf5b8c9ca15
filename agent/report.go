package agent

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/reporting"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// sendReports sends a report to the registry whenever the state of the node may have changed. A report that failed is
// not sent again: the next one has the newest state.
func (a *Agent) sendReports(ctx context.Context) error {
	return a.runWhenDue(ctx, a.reportDue.Signal, "a report failed", a.rateLimited(a.sendReport, a.reportAwaited))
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
		reporting.KeepPassedRuns(a.state.accepted, report)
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
	machine := a.reportDue.Take() // under mu: see applyServices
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
	if _, total := reporting.MeasureCheckOutputs(report.Instances); total > reporting.MaxCheckOutputs {
		return nil
	}
	a.addServiceRecords(report.Instances, machine)
	return report
}

// refreshBeats is the number of heartbeats after which new runs of checks that still pass are reported.
const refreshBeats = 6

// buildReport returns a report on the whole node, without the fields that identify the node.
func (a *Agent) buildReport(ctx context.Context) (*model.ReportInstancesInput, error) {
	self, _ := a.identity()
	a.mu.Lock() // before listing: later changes trigger another report
	applied := a.state.fromServer(a.state.applied)
	results := a.volumes.TaskResults()
	source := reporting.Source{
		Desired: a.state.fromServer(a.state.desired),
		Fetched: a.state.fetched,
		Busy:    maps.Clone(a.state.busy),
		Notes:   a.notesLocked(),
		Former:  self.Former,
		Marks: steps.Marks{
			Failed: maps.Clone(a.state.failed),
			Remove: maps.Clone(a.state.remove),
			Revive: maps.Clone(a.state.revive),
			Past:   a.state.past,
		},
	}
	a.mu.Unlock()
	machines, err := a.options.Driver.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the instances: %w", err)
	}
	instances := reporting.TruncateOutputs(source.Reports(machines))
	report := &model.ReportInstancesInput{Instances: instances, VolumeTasks: results}
	// restic may have been installed, or the server upgraded, since the node registered.
	report.Features = a.features()
	a.services.AddReports(report.Instances)
	reporting.TruncateCheckOutputs(report.Instances)
	a.addServiceRecords(report.Instances, "")
	// Only the revision that the manager of services knows: if a service is missing in the report, it counts as
	// removed.
	if applied != nil {
		report.Epoch, report.AppliedRevision = applied.Epoch, applied.DesiredRevision
	}
	if host, ok := a.options.Driver.(driver.Images); ok {
		if report.Images, err = host.Images(ctx); err != nil {
			return nil, fmt.Errorf("list the images: %w", err)
		}
		// With more, the registry would reject the whole report.
		report.Images = report.Images[:min(len(report.Images), model.MaxImages)]
	}
	return report, a.volumes.AddToReport(ctx, report, machines)
}

// addServiceRecords adds the records to the reported services, of all machines or only of one.
func (a *Agent) addServiceRecords(reports []model.InstanceReportInput, onlyMachine string) {
	a.mu.Lock()
	hasAssignments := a.state.fromServer(a.state.applied) != nil
	a.mu.Unlock()
	a.records.AddTo(reports, onlyMachine, hasAssignments)
}
