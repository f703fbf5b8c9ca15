package deploy

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// tell stores the report. It calls Changed if the report or the status of a check differs from the last one. If the
// health follows from checks, r.Checks has the results from which it was judged.
func (u *unit) tell(w wanted, r model.ServiceReportInput) {
	r.ID, r.Generation = u.id, w.service.Generation
	u.mu.Lock()
	r.SHA256 = u.made
	news := !u.known || u.machine != w.machine || !sameReport(u.told, r)
	if u.checking != nil {
		if r.Checks == nil {
			r.Checks = u.checking.checker.Results()
		}
		found := statuses(r.Checks)
		news = news || !slices.Equal(found, u.checking.told) || !slices.EqualFunc(r.Checks, u.checking.judged,
			func(a, b model.CheckResult) bool { return a.Unconfirmed == b.Unconfirmed })
		u.checking.told, u.checking.judged = found, r.Checks
	}
	hasMoved := u.known && u.machine != w.machine
	r.Checks = nil // report adds them while the checks run
	u.told, u.machine, u.known, u.gone = r, w.machine, true, false
	isAwaited := u.isAwaited
	u.isAwaited = isAwaited && !news
	u.mu.Unlock()
	if !news {
		return
	}
	if w.service.Announced && !hasMoved {
		u.m.o.RegisteredChanged(w.machine)
	} else {
		u.m.o.Changed()
	}
	if isAwaited {
		u.m.o.Awaited()
	}
}

// sameReport compares everything in reports that counts as a change, except for the results of checks.
func sameReport(a, b model.ServiceReportInput) bool {
	same := func(x, y *int) bool { return x == y || (x != nil && y != nil && *x == *y) }
	return a.Generation == b.Generation && a.Status == b.Status && a.Reason == b.Reason && a.Health == b.Health &&
		a.HealthReason == b.HealthReason && a.SHA256 == b.SHA256 && a.Forwarded == b.Forwarded &&
		a.Restarts == b.Restarts && same(a.PID, b.PID) && same(a.ExitCode, b.ExitCode)
}

// report returns the last report of the service if it belongs to that machine. A service that is being removed is
// reported as REMOVING until nothing is left of it. Its absence from the reports then confirms the removal.
func (u *unit) report(machine string) (model.ServiceReportInput, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if s := u.want.service; s != nil && s.Desired == model.WantTerminated && !u.gone && u.want.machine == machine {
		var reason model.Reason
		if u.killed != "" {
			reason = model.Reason{Code: model.BecauseKilledAfterGrace, Text: u.killed}
			u.killed = ""
			u.nudge()
		}
		return model.ServiceReportInput{
			ID:         u.id,
			Generation: s.Generation,
			Status:     model.ServiceRemoving,
			Health:     model.HealthUnknown,
			Reason:     reason.Text,
			ReasonCode: reason.Code,
		}, true
	}
	if !u.known || u.machine != machine {
		return model.ServiceReportInput{}, false
	}
	r := u.told
	if u.checking != nil {
		r.Checks = u.checking.reportedResults(r.Health)
		if u.checking.isOutdatedBy(u.want.service) { // the report already names the revision of the new settings
			for k := range r.Checks {
				r.Checks[k].Unconfirmed = r.Checks[k].Status == model.CheckOK
			}
		}
	}
	return r, true
}

// isOutdatedBy reports whether an assignment, which may be nil, updates a registered service to other checks.
func (c *checking) isOutdatedBy(s *model.ServiceAssignment) bool {
	if s == nil || !s.Announced {
		return false
	}
	// This runs for every service in each report. Pointers spare the two allocations that the slices would cost.
	return c.port != s.Port || !reflect.DeepEqual(&c.checks, &s.Checks)
}
