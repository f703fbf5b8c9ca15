package problems

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// observeWithin is the time in which a new leader learns again what only memory has, such as the reports of ingresses.
const observeWithin = 90 * time.Second

const notCheckedAgain = "this was found before the server started or took over, and has not been checked again yet"

// InheritedConditions returns the conditions of a view that an earlier leader has found, until this one can check them.
func (r *Area) InheritedConditions(v state.View) []*model.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.episodes == nil && len(derivedConditions(v)) == 0 {
		return nil
	}
	if r.episodes == nil || len(r.recalled) > 0 {
		r.judge(context.Background(), true)
	}
	var symptoms []state.Symptom
	for _, p := range r.recalled {
		if explain.IsCondition(p.Code) && state.SeesProblem(v, v.Scope, p) {
			reason := p.Summary + "; " + notCheckedAgain
			symptoms = append(symptoms, state.Symptom{Code: p.Code, Since: p.Since, Because: []string{reason}})
		}
	}
	slices.SortFunc(symptoms, func(a, b state.Symptom) int { return slices.Compare(a.Because, b.Because) })
	return state.ConditionsOf(symptoms)
}

// derivedConditions returns the conditions that hold because of problems.
func derivedConditions(v state.View) map[model.ConditionName]bool {
	holding := map[model.ConditionName]bool{}
	for c := range v.Conditions() {
		if c.Status == model.Holds && state.IsDerived(c.Name) {
			holding[c.Name] = true
		}
	}
	return holding
}

// takeOver continues the problems and the conditions that an earlier leader has stored.
func (r *Area) takeOver(v state.View) {
	r.began = time.Now()
	r.episodes = map[string]*episode{}
	r.conditions = derivedConditions(v)
	for _, p := range state.Problems.From(v, "") {
		r.episodes[p.Key] = &episode{
			id:        p.ID,
			since:     p.Since,
			open:      p,
			lastSeen:  r.began,
			confirmed: r.began,
			inherited: true,
		}
	}
}

// awaitsObservation reports false for the problems that the stored state or the server's settings decide.
func (r *Area) awaitsObservation(e explain.Explainer, p *state.Problem) bool {
	if p.Code == problemcode.PullFailed {
		image := e.View.Image(p.Subject)
		return r.now().Sub(p.Since).Abs() < explain.PullFailureKept && (image == nil || image.ImportedAt.Before(p.Since))
	}
	switch name := model.ConditionName(p.Code); {
	case problemcode.Has(name, problemcode.KnownAtStart|problemcode.Stored):
		return false
	case name == model.ServersAtRisk && hasServerReturned(e, p):
		return false
	case (p.Code == model.HostNotServed || name == model.NoIngress) && e.Facts.HasIngressReports():
		return false
	case p.Code == model.HostInMaintenance:
		return !e.Facts.HasIngressReports() && time.Since(r.began) < observeWithin
	case p.Notice:
		return p.Kind == model.KindCluster && time.Since(r.began) < slowestPoll
	}
	inMemory := p.Kind == model.KindCluster || p.Kind == model.KindHost || p.Kind == model.KindAlertTarget ||
		p.Code == model.ServiceFlapping
	return inMemory && time.Since(r.began) < observeWithin
}

// hasServerReturned reports whether a problem is the silence of a server that answers this leader.
func hasServerReturned(e explain.Explainer, p *state.Problem) bool {
	answers := func(s *model.Server) bool { return s.Name == p.Subject && s.Status != model.ServerUnreachable }
	return strings.HasSuffix(p.Key, " "+string(model.ServerUnreachable)) &&
		slices.ContainsFunc(e.Facts.ListServers(), answers)
}
