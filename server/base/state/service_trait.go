package state

import (
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// The keys of the index that finds the few services which background work concerns. Only lostLease has removed ones.
const (
	externalService  = "external"
	silentService    = "silent"
	doubtedService   = "in doubt"
	uncheckedService = "unchecked"
	failingLease     = "failing lease"
	lostLease        = "lost lease"
)

func serviceTraits(s *model.Service) (traits []string) {
	add := func(applies bool, trait string) {
		if applies && !s.Gone() {
			traits = append(traits, trait)
		}
	}
	isCritical := func(r model.CheckResult) bool { return r.Status == model.CheckCritical }
	add(s.External != nil, externalService)
	if s.External != nil && s.External.Project != "" {
		add(true, projectTrait+s.External.Project)
	}
	add(s.RemoveAfter > 0 && slices.ContainsFunc(s.CheckResults, isCritical), failingLease)
	add(IsSilent(s), silentService)
	add(IsSilent(s) && IsInDoubt(s), doubtedService)
	add(IsUnchecked(s), uncheckedService)
	if s.LeftOutage {
		traits = append(traits, lostLease)
	}
	return traits
}

// ExternalServices walks the external services of the scope that are not removed, in order of their number.
func ExternalServices(v View) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byTrait, externalService), v.SeesService)
}

// IsSilent reports whether a service is external, was healthy and then stopped answering.
func IsSilent(s *model.Service) bool { return s.External != nil && !s.External.SilentSince.IsZero() }

// SilentServices walks the silent services that are not removed. It ignores the scope.
func SilentServices(v View) iter.Seq[*model.Service] {
	return tableService.all(v, byTrait, silentService)
}

// UncheckedServices walks the services for which IsUnchecked holds. It ignores the scope.
func UncheckedServices(v View) iter.Seq[*model.Service] {
	return tableService.all(v, byTrait, uncheckedService)
}

// IsUnchecked reports whether a service has a check that the server cannot run.
func IsUnchecked(s *model.Service) bool {
	return slices.ContainsFunc(s.CheckResults, func(r model.CheckResult) bool {
		return r.WarningCause.IsOfServer()
	})
}

// FailingLeases walks the services that have RemoveAfter and a CRITICAL check. It ignores the scope.
func FailingLeases(v View) iter.Seq[*model.Service] {
	return tableService.all(v, byTrait, failingLease)
}

// LostLeases walks the expired leases of the scope that stand for an outage.
func LostLeases(v View) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byTrait, lostLease), v.SeesService)
}

// IsListedService reports whether lists and boards show a service. They show a removed one only while it is a lost
// lease, so that they don't turn green during the outage of its name.
func IsListedService(s *model.Service) bool { return !s.Gone() || s.LeftOutage }

// IsInDoubt reports whether a service may only seem to fail, because the server is cut off.
func IsInDoubt(s *model.Service) bool { return s.External != nil && s.External.InDoubt }

// IsCutOff reports whether any service is in doubt.
func IsCutOff(v View) bool { return tableService.get(v, byTrait, doubtedService) != nil }

// IsInMaintenance reports whether a service is in maintenance, and is not being removed.
func IsInMaintenance(s *model.Service) bool {
	return s.Maintenance != nil && !s.Gone() && s.Status != model.ServiceRemoving
}

// HasDefaultEntries reports whether a service is external, and nobody has chosen its entries.
func HasDefaultEntries(s *model.Service) bool { return s.External != nil && s.External.DefaultEntries }

// RegistrarOf returns the REGISTRAR key that owns a service, or "".
func RegistrarOf(s *model.Service) model.KeyID {
	if s.External == nil {
		return ""
	}
	return s.External.Registrar
}

// NodeOfService returns the node of a service's instance, or the one under which an external service is listed, or "".
func NodeOfService(v View, s *model.Service) model.NodeUID {
	if s.External != nil {
		return s.External.NodeUID
	}
	return NodeOf(v.AnyInstance(s.InstanceID))
}
