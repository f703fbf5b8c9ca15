package state

import "github.com/muster-cloud/muster/model"

// tableExternalLoad has at most one row, with the key externalService.
const tableExternalLoad table[ExternalLoad] = "external load"

// CheckLoadUnit is the load of one check at the default interval or a longer one. Loads are integers, so that their sum
// collects no rounding errors.
const CheckLoadUnit = 1_000_000

// ExternalLoad is the server's work for the external services that are not removed.
type ExternalLoad struct {
	Services int64
	Checks   int64 // the load of the checks that connect; see CheckLoadUnit
	// AnnotationBytes also counts manual entries, and the labels of all services but replicas.
	AnnotationBytes int64
}

// ExternalLoadAfter returns the load after a change of a service, whatever the scope. before and after may be nil.
func ExternalLoadAfter(v View, before, after *model.Service) (total ExternalLoad) {
	if row := tableExternalLoad.get(v, byID, externalService); row != nil {
		total = *row
	}
	removed, added := externalLoadOf(before), externalLoadOf(after)
	total.Services += added.Services - removed.Services
	total.Checks += added.Checks - removed.Checks
	total.AnnotationBytes += added.AnnotationBytes - removed.AnnotationBytes
	return total
}

func externalLoadOf(s *model.Service) ExternalLoad {
	if s == nil || s.Gone() || s.Replica != nil {
		return ExternalLoad{}
	}
	if s.External == nil {
		return ExternalLoad{AnnotationBytes: MapBytes(s.Labels)}
	}
	load := ExternalLoad{Services: 1, AnnotationBytes: ServiceAnnotationBytes(s) + MapBytes(s.Labels)}
	for _, check := range s.Checks {
		if check.Connects() {
			interval := min(check.WithDefaults().Interval, model.DefaultCheckInterval)
			load.Checks += int64(CheckLoadUnit * model.DefaultCheckInterval / interval)
		}
	}
	return load
}

// countExternalLoad records a change of a service. before and after may be nil.
func (b *Batch) countExternalLoad(before, after *model.Service) {
	if externalLoadOf(before) != externalLoadOf(after) {
		tableExternalLoad.put(b, new(ExternalLoadAfter(b.View, before, after)))
	}
}
