package state

import (
	"time"

	"github.com/muster-cloud/muster/model"
)

// restartLoop is the number of short runs in a row from which the end of an instance is a failure, however it ended.
const restartLoop = 5

// InstanceSeverity judges an instance by its record alone. Events, explanations and its services start from it.
func InstanceSeverity(i *model.Instance) model.Severity {
	if IsPendingClone(i) {
		return model.SeverityBusy
	}
	if KeepsCrashing(i) {
		return model.SeverityCritical
	}
	switch i.Status {
	case model.Pending:
		if i.ReasonCode() == model.BecauseQueued {
			return model.SeverityBusy
		}
	case model.Running:
		if i.Rescue {
			return model.SeverityIdle
		}
		return model.SeverityOK
	case model.Stopped:
		if IsStranded(i) {
			return model.SeverityCritical
		}
		if i.Resumes() {
			return model.SeverityBusy
		}
		if i.RestartAt == nil {
			return model.SeverityIdle
		}
		if i.Restarts >= restartLoop {
			return model.SeverityCritical
		}
		return model.SeverityBusy
	case model.Terminated:
		return model.SeverityIdle
	case model.Provisioning, model.Stopping, model.Terminating:
		return model.SeverityBusy
	case model.Failed, model.Lost:
		return model.SeverityCritical
	}
	return model.SeverityWarning
}

// KeepsCrashing reports whether an instance runs or starts at the moment, but has not left its crash loop.
func KeepsCrashing(i *model.Instance) bool {
	return i.SettlesAfter > 0 && (i.Status == model.Running || i.Status == model.Provisioning)
}

// NextInstanceSettleTime returns SettlesAfter for an instance that has just ended, and is to start again. As for a
// replica, crashes count from the second one.
func NextInstanceSettleTime(i *model.Instance, now time.Time) time.Duration {
	hasFailed := InstanceSeverity(i) == model.SeverityCritical
	if !hasFailed || i.Restarts == 0 {
		return 0
	}
	var run time.Duration
	if i.StartedAt != nil {
		run = now.Sub(*i.StartedAt)
	}
	return max(timeToSettle(run), i.SettlesAfter)
}

// pauseCode returns the code for the services of an instance that does not run them because somebody asked for that.
// It returns "" in all other cases.
func pauseCode(i *model.Instance) model.ReasonCode {
	hasEndedByItself := i.HasEnded() && i.Desired == model.WantRunning
	if hasEndedByItself && i.ReasonCode() != model.BecauseRebooted {
		return ""
	}
	switch InstanceSeverity(i) {
	case model.SeverityBusy:
		return model.BecauseInstanceBusy
	case model.SeverityIdle:
		return model.BecauseInstanceIdle
	}
	return ""
}

// IsPaused reports whether a service waits for an instance that was stopped, restarted or rescued on request.
func IsPaused(s *model.Service) bool {
	if s.Status != model.ServicePending {
		return false
	}
	code := s.ReasonCode()
	return code == model.BecauseInstanceBusy || code == model.BecauseInstanceIdle
}
