package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// subject is what has a problem, with the facts that selectors and silences match.
type subject struct {
	name    string // KIND/NAME
	project string // "" for a node and for the cluster
	labels  model.Map
}

// subjectNamed describes KIND/NAME. A job has the labels of its app.
func subjectNamed(v View, given string) subject {
	s := subject{name: given}
	switch kind, name, _ := strings.Cut(given, "/"); kind {
	case "node":
		s.labels = base.ValueOrZero(v.ListedNode(name)).Labels
	case "project":
		s.project = strings.ToLower(name)
	case "app":
		s.project, s.labels = explain.ProjectOfPath(name), base.ValueOrZero(v.OwnerAt(name)).Labels
	case "job":
		app := base.ValueOrZero(appstate.Jobs.Get(v, appstate.JobKey(name))).AppID
		s.project, s.labels = explain.ProjectOfPath(name), base.ValueOrZero(v.Owner(app)).Labels
	case "instance":
		s.labels, _ = state.LabelsOf(v, model.KindInstance, name)
		if i := v.Instance(model.InstanceID(name)); i != nil {
			s.project = state.ProjectOf(v, i)
		}
	case "service":
		s.labels, _ = state.LabelsOf(v, model.KindService, name)
		if service := v.Service(model.ServiceID(name)); service != nil {
			s.project = state.ProjectOfService(v, service)
		}
	}
	return s
}

// subjectOf describes the subject of a problem. A domain has the project and the labels of its owner.
func (r *round) subjectOf(key string) subject {
	s, f := subjectNamed(r.view, explain.SubjectOf(key)), base.ValueOrZero(r.Problems[key])
	s.project = cmp.Or(s.project, f.Project)
	if f.Owner != "" && s.labels == nil {
		owner := subjectNamed(r.view, f.Owner)
		s.project, s.labels = cmp.Or(s.project, owner.project), owner.labels
	}
	return s
}

// isDefault reports whether a target gets all alerts.
func (t *target) isDefault() bool { return t.Project == "" && len(t.Labels) == 0 }

func (t *target) selects(s subject) bool {
	return (t.Project == "" || t.Project == s.project) && s.labels.Matches(t.Labels)
}

// route says what a target hears of a problem.
type route struct {
	isSelected bool     // the subject of the problem itself
	affected   []string // the selected subjects that fail because of it
}

func (r route) isEmpty() bool { return !r.isSelected && len(r.affected) == 0 }

// routeTo returns what a target hears of a problem. A silenced effect is no reason to tell a target with a selector.
func (r *round) routeTo(t *target, key string) route {
	if t.isDefault() {
		return route{isSelected: true, affected: r.affected(key)}
	}
	found := route{isSelected: t.selects(r.subjectOf(key))}
	for _, s := range r.unmutedEffects(key) {
		if t.selects(s) && !slices.Contains(found.affected, s.name) {
			found.affected = append(found.affected, s.name)
		}
	}
	return found
}

// unmutedEffects returns the subjects that fail because of a problem, and that nobody has silenced.
func (r *round) unmutedEffects(key string) []subject {
	if known, isKnown := r.effectSubjects[key]; isKnown {
		return known
	}
	all := slices.DeleteFunc(r.strandedBy(key), func(s subject) bool { return isSilenced(r.view, s, r.now) })
	for _, effect := range r.effects[key] {
		if !r.isMuted(effect) {
			all = append(all, r.subjectOf(effect))
		}
	}
	r.effectSubjects[key] = all
	return all
}

// strandedBy returns the plain instances and the services that should run on a silent node. They have no problem of their
// own, because that of the node stands for them.
func (r *round) strandedBy(key string) (all []subject) {
	name, isOfNode := strings.CutPrefix(key, "node/")
	node := r.view.ListedNode(name)
	if !isOfNode || !explain.IsSilent(node) {
		return nil
	}
	for i := range r.view.InstancesOn(node.UID) {
		if i.OwnerPath() != "" || i.Desired != model.WantRunning || i.Status == model.Stopped {
			continue
		}
		all = append(all, subjectNamed(r.view, "instance/"+string(i.ID)))
		for _, s := range state.LiveServicesOf(r.view, i.ID) {
			if s.Desired == model.WantRunning && !state.IsInMaintenance(s) {
				all = append(all, subjectNamed(r.view, "service/"+string(s.ID)))
			}
		}
	}
	return all
}

// limitToEffects rewrites the message about a cause that a target has not selected. The explanation of a node or of the
// cluster names the objects of all teams, and a cause in another project is none of the target's business.
func limitToEffects(m notify.Message, project string, cause subject, affected []string) notify.Message {
	m.Because, m.Remedies = []string{"it affects " + base.JoinFirst(affected, ", ")}, nil
	if isInOtherProject := project != "" && cause.project != "" && cause.project != project; isInOtherProject {
		m.Subject, m.Code, m.Labels, m.Because = affected[0], "", nil, nil
		m.Summary = fmt.Sprintf("a problem outside of the project %s affects %s", project, base.JoinFirst(affected, ", "))
	}
	return m
}

// releaseForeignEffects lets the effects of a muted cause stand for themselves if they are in another project. One team
// must not silence the outage of another.
func (r *round) releaseForeignEffects(causes map[string]string) {
	var released []string
	for effect, cause := range causes {
		root := firstCause(causes, effect)
		if isNode(root) || r.Problems[effect] == nil {
			continue
		}
		own, ofRoot := r.subjectOf(effect).project, r.subjectOf(root).project
		leavesProject := own != "" && ofRoot != "" && own != ofRoot && own != r.subjectOf(cause).project
		if leavesProject && r.isMuted(root) {
			released = append(released, effect)
		}
	}
	for _, effect := range released {
		delete(causes, effect)
	}
}

// unroutedRisks returns a risk if a change leaves only targets with selectors.
func unroutedRisks(before, after []*target) []model.Warning {
	lacksDefault := func(all []*target) bool {
		all = withoutHeartbeats(all)
		return len(all) > 0 && !slices.ContainsFunc(all, (*target).isDefault)
	}
	if lacksDefault(before) || !lacksDefault(after) {
		return nil
	}
	warning := model.Warning{
		Code:    model.WarnAlertsUnrouted,
		Message: "all targets would have a project or labels, so nobody would get the other alerts",
		Avoid:   "first add a target without --project and --label",
	}
	return []model.Warning{warning.AsRisk("targets")}
}
