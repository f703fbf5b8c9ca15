package insight

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
)

// EventSeverity returns how well the object of an event of WatchHealth is, or nil if the event has no object. A change
// of an object is judged by itself, so that it reads the same when it is delivered late.
func EventSeverity(ctx context.Context, r *Area, e *model.Event) *model.Severity {
	if e.Kind == "" {
		return nil
	}
	if e.Derived() {
		return &e.DerivedSeverity
	}
	if p := e.Problem(); p != nil {
		return new(explain.SubjectSeverity(r.ViewFor(ctx), p))
	}
	if e.Type == model.EventPresent {
		return new(explain.PresentSeverity(r.quickExplainer(ctx), e.Change))
	}
	return new(explain.ChangeSeverity(e.Change))
}
