package health

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// Facts has what only the memory of other areas, or the areas above this package, can tell.
type Facts interface {
	// VolumeRecordsOf returns the present records of the volumes of an app that are backed up.
	VolumeRecordsOf(*model.App) []*model.VolumeRecord
	// WarningsOf returns the warnings that hold for an app as it is.
	WarningsOf(state.View, *model.App) []model.Warning
	// OperationsOn returns the operations that hold an app or its volumes, apart from rollouts and migrations.
	OperationsOn(state.View, *model.App) []*model.Operation
	// ServedAt returns when a request to an app last succeeded; zero: unknown.
	ServedAt(*model.App) time.Time
	// RecentProblems returns the problems of the last pass, or nil if there was none.
	RecentProblems() map[string]*explain.Finding
	// Symptoms is that of explain.Judge.
	Symptoms(v state.View, ofCore []state.Symptom) []state.Symptom
}

// Explainer explains the apps, projects and jobs of a view.
type Explainer struct {
	explain.Explainer
	platform Facts
}

// forProblem returns an explainer whose texts have no part of a stored variable.
func (e Explainer) forProblem() Explainer {
	e.IsForProblem = true
	return e
}

// answer is a draft with the explainer that writes it.
type answer struct {
	Explainer
	explain.Draft
}

func (e Explainer) begin(kind model.ChangeKind, id, name string, v model.Verdict) answer {
	return answer{e, e.Begin(kind, id, name, v).Draft}
}

// core returns the same draft with the explainer of the core, which advises on nodes, instances and volumes.
func (w answer) core() explain.Answer {
	return explain.Answer{Explainer: w.Explainer.Explainer, Draft: w.Draft}
}
