package model

import "time"

// ReportPrecision is how much later than its stored time the last report to a long TTL may have arrived.
const ReportPrecision = 5 * time.Minute

// IsLongTTL reports whether a check watches something like a nightly job, so that the time of its last report is stored.
// That is an external TTL above 24 hours, or one of at least an hour on a service with neither RemoveAfter nor chosen
// entries.
func (s *Service) IsLongTTL(check Check) bool {
	if s.External == nil || check.Kind != TTLCheck || check.Interval < time.Hour {
		return false
	}
	hasChosenEntries := !s.External.DefaultEntries && len(s.RegisterWhenStable) > 0
	isLease := s.RemoveAfter > 0 || hasChosenEntries
	return check.Interval > MaxCheckInterval || !isLease
}
