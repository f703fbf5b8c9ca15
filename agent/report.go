package agent

import (
	"context"
	"reflect"
	"time"
)

// report sends a report to the registry whenever the state of the node may have changed. A report that failed is not
// sent again: the next one has the newest state.
func (a *Agent) report(ctx context.Context) error {
	return a.whenever(ctx, a.reportDue, "a report failed", a.paced(a.reportOnce))
}

// reportOnce sends a report, unless the registry has already accepted the same one.
func (a *Agent) reportOnce(ctx context.Context) error {
	if !a.isRegistered() {
		return nil // registering triggers a report
	}
	report, err := a.inventory(ctx)
	if err != nil {
		return err
	}
	is, _ := a.identity()
	report.UID, report.Incarnation = is.UID, is.Incarnation
	refresh := refreshBeats * a.interval()
	a.mu.Lock()
	refreshes := a.state.accepted == nil || time.Since(a.state.reportedAt) >= refresh
	if !refreshes {
		keepPassedRuns(a.state.accepted, report)
	}
	if reflect.DeepEqual(a.state.accepted, report) {
		a.mu.Unlock()
		return nil
	}
	a.state.sequence++
	if refreshes {
		a.state.reportedAt = time.Now()
	}
	sent := *report
	sent.Sequence = a.state.sequence
	a.mu.Unlock()
	remove, err := a.o.Registry.ReportInstances(ctx, sent)
	a.mu.Lock()
	a.state.accepted, a.state.taken = report, sent.Sequence // without its sequence, to compare it with the next one
	if err != nil {
		a.state.accepted = nil // the registry may have accepted it
	}
	a.mu.Unlock()
	if err != nil {
		return err
	}
	a.named(remove)
	a.volumes.FetchConfirmedIDs(report.VolumeDirectories)
	return nil
}
