package nodelink

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// SameServices reports whether two lists have equal services in the same order. sameCheck compares the results of their
// checks. An agent compares all its services after each change, and reflect.DeepEqual is too slow for that.
func SameServices(a, b []model.ServiceReportInput, sameCheck func(a, b model.CheckResult) bool) bool {
	if len(a) != len(b) {
		return false
	}
	if len(a) > 0 && &a[0] == &b[0] {
		return true
	}
	for k := range a {
		if !sameService(&a[k], &b[k], sameCheck) {
			return false
		}
	}
	return true
}

func sameService(a, b *model.ServiceReportInput, sameCheck func(a, b model.CheckResult) bool) bool {
	return a.ID == b.ID && a.Generation == b.Generation && a.Status == b.Status && a.Reason == b.Reason &&
		a.Health == b.Health && a.HealthReason == b.HealthReason && a.Restarts == b.Restarts &&
		sameValue(a.PID, b.PID) && sameValue(a.ExitCode, b.ExitCode) && a.SHA256 == b.SHA256 && a.Record == b.Record &&
		a.Forwarded == b.Forwarded && a.ReasonCode == b.ReasonCode && a.ReasonOutput == b.ReasonOutput &&
		slices.EqualFunc(a.Checks, b.Checks, sameCheck)
}

// SameCheck reports whether two results of a check are equal. It needs reflection only if they differ, or have other
// pointers than At.
func SameCheck(a, b model.CheckResult) bool {
	if !sameValue(a.At, b.At) {
		return false
	}
	a.At = b.At
	return a == b || reflect.DeepEqual(a, b)
}

func sameValue[T comparable](a, b *T) bool { return a == b || a != nil && b != nil && *a == *b }

// cloneServices returns a copy that does not change if the caller reuses its report.
func cloneServices(services []model.ServiceReportInput) []model.ServiceReportInput {
	services = slices.Clone(services)
	for i := range services {
		s := &services[i]
		s.PID, s.ExitCode, s.Checks = cloneValue(s.PID), cloneValue(s.ExitCode), slices.Clone(s.Checks)
		for k := range s.Checks {
			s.Checks[k].At = cloneValue(s.Checks[k].At)
		}
	}
	return services
}

func cloneValue[T any](value *T) *T {
	if value == nil {
		return nil
	}
	return new(*value)
}
