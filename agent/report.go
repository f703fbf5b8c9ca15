package agent

import (
	"context"
	"reflect"
	"time"
)

// sendReports sends a report to the registry whenever the state of the node may have changed. A report that failed is
// not sent again: the next one has the newest state.
func (a *Agent) sendReports(ctx context.Context) error {
	return a.runWhenDue(ctx, a.reportDue, "a report failed", a.rateLimited(a.sendReport, a.reportAwaited))
}

// sendReport sends a report, unless the registry has already accepted the same one.
func (a *Agent) sendReport(ctx context.Context) error {
	if !a.isRegistered() {
		return nil // registering triggers a report
	}
	report, err := a.buildReport(ctx)
	if err != nil {
		return err
	}
	self, _ := a.identity()
	report.UID, report.Incarnation = self.UID, self.Incarnation
	refreshInterval := refreshBeats * a.interval()
	a.mu.Lock()
	isRefreshDue := a.state.accepted == nil || time.Since(a.state.reportedAt) >= refreshInterval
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
