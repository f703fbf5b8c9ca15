package state

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

const (
	// maxAnnotationMiB limits the annotations of all external services and manual entries, together with the labels of
	// all services. They stay in memory.
	maxAnnotationMiB = 32
	// annotationOverhead is what each annotation counts besides its key and value, in bytes.
	annotationOverhead = 32
)

// MapBytes returns the size with which annotations or labels count towards the limit of the cluster.
func MapBytes(annotations model.Map) (size int64) {
	for key, value := range annotations {
		size += int64(len(key) + len(value) + annotationOverhead)
	}
	return size
}

// ServiceAnnotationBytes returns the size of the annotations that a service asks for.
func ServiceAnnotationBytes(service *model.Service) (size int64) {
	for _, spec := range service.RegisterWhenStable {
		size += MapBytes(spec.Annotations)
	}
	return size
}

// ManualAnnotationBytes returns the size of the annotations of a manual entry, and 0 for nil or any other entry.
func ManualAnnotationBytes(entry *model.Entry) int64 {
	if entry == nil || !slices.Contains(entry.Owners, model.ManualOwner) {
		return 0
	}
	return MapBytes(entry.Annotations)
}

// CheckAnnotationGrowth returns LIMIT if some more bytes of annotations would exceed the cluster's total.
func CheckAnnotationGrowth(v View, growth int64) error {
	if growth <= 0 || ExternalLoadAfter(v, nil, nil).AnnotationBytes+growth <= maxAnnotationMiB<<20 {
		return nil
	}
	err := model.Errorf(model.Limit, "external services and manual entries can have %d MiB of annotations in all, "+
		"including the labels of services: shorten or remove some", maxAnnotationMiB)
	err.Details = map[string]any{"limit": "annotations"}
	return err
}

// countManualAnnotations records a change of an entry.
func (b *Batch) countManualAnnotations(c change[model.Entry]) {
	if growth := ManualAnnotationBytes(c.after) - ManualAnnotationBytes(c.before); growth != 0 {
		load := ExternalLoadAfter(b.View, nil, nil)
		load.AnnotationBytes += growth
		tableExternalLoad.put(b, &load)
	}
}
