package insight

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// wantsProblem reports whether a problem matches the filter. Problems must be requested, because earlier clients expect
// an object in each event.
func (h *healthWatch) wantsProblem(problem *state.Problem, revision int64) bool {
	isImplied := h.hasOptedIn() && h.wantsKind(problem.Kind)
	requested := isImplied || slices.Contains(h.kinds, model.KindProblem)
	switch problem.Kind {
	case model.KindNode, model.KindInstance, model.KindService, model.KindCluster, model.KindApp:
	default:
		requested = requested || slices.Contains(h.kinds, problem.Kind)
	}
	hasEnded := problem.EndedAt != nil
	wasOnNode := hasEnded && h.node.mayHaveBeen(problem.NodeUID)
	isOnNode := h.matchesNode(problem.NodeUID) || wasOnNode
	switch {
	case !requested, !isOnNode, h.project != "" && h.project != h.projectOfProblem(problem):
		return false
	case !h.namesObject():
		return true
	case hasEnded && h.mayHaveNamedSubject(problem):
		return true
	case problem.Kind == model.KindNode:
		return h.namesInstanceOn(problem.NodeUID, revision)
	case problem.Kind == model.KindService && h.service.isSet():
		isInInstance := !h.instance.isSet() || h.namesInstance(problem.InstanceID, revision)
		return isInInstance && h.service.matches(problem.SubjectID, problem.Subject, problem.Project+"/") &&
			h.service.matchesEndpoint(h.area.View().Service(model.ServiceID(problem.SubjectID)))
	}
	return h.namesInstance(problem.InstanceID, revision)
}

// mayHaveNamedSubject reports whether the instance or service of the filter may have led to a problem when it began,
// although it no longer does: it has moved since, or an earlier one with its name was deleted.
func (h *healthWatch) mayHaveNamedSubject(problem *state.Problem) bool {
	outlastsRecords := h.area.Opts.Now().Sub(problem.Since) >= h.area.Opts.TerminatedTTL
	switch {
	case problem.Kind == model.KindNode:
		mayHaveMoved := func(instance *model.Instance) bool {
			isRunning := instance.Status == model.Running && instance.StartedAt != nil
			hasRunThroughout := isRunning && instance.StartedAt.Before(problem.Since)
			return instance.Root != nil && !hasRunThroughout
		}
		hasName := h.instance.name != "" || h.service.name != ""
		if hasName && outlastsRecords {
			return true
		}
		return slices.ContainsFunc(h.namedInstances(0), mayHaveMoved)
	case !outlastsRecords, problem.InstanceID == "":
		return false
	case h.service.name != "" && problem.Kind == model.KindInstance:
		return true
	}
	return h.instance.name != "" && h.area.View().AnyInstance(problem.InstanceID) == nil
}

// projectOfProblem includes launched instances. Their problems store no project, which hides them from its keys.
func (h *healthWatch) projectOfProblem(problem *state.Problem) string {
	if problem.Project != "" || problem.InstanceID == "" {
		return problem.Project
	}
	v := h.area.View()
	return cmp.Or(fleet.ProjectOfInstance(v, v.AnyInstance(problem.InstanceID)), model.DefaultProject)
}
