package model

import (
	"time"
)

// killedAfterGrace travels from agents to servers of other versions, so it must not change.
const killedAfterGrace = "it was killed, because it had not ended "

// KilledAfterGrace returns the reason of a service that did not stop in time.
func KilledAfterGrace(grace time.Duration) string {
	return killedAfterGrace + grace.String() + " after its stop signal"
}

// IsKilledAfterGrace reports whether a reason is from KilledAfterGrace.
//
// Deprecated: Compare Service.ReasonCode with BecauseKilledAfterGrace.
func IsKilledAfterGrace(reason string) bool {
	return parseProcessReason(reason).Code == BecauseKilledAfterGrace
}
