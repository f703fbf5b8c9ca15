package problems

import (
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// observeWithin is the time in which a new leader learns again what only memory has, such as the reports of ingresses.
const observeWithin = 90 * time.Second

// takeOver continues the problems and the conditions that an earlier leader has stored.
func (r *Area) takeOver(v state.View) {
	r.began = time.Now()
	r.episodes = map[string]*episode{}
	r.conditions = map[model.ConditionName]bool{}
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
	for c := range v.Conditions() {
		if c.Status == model.Holds && state.IsDerived(c.Name) {
			r.conditions[c.Name] = true
		}
	}
}

// awaitsObservation reports false for the problems that the stored state or the server's settings decide.
func (r *Area) awaitsObservation(e explain.Explainer, p *state.Problem) bool {
	if p.Code == explain.PullFailed {
		image := e.View.Image(p.Subject)
		return r.now().Sub(p.Since).Abs() < explain.PullFailureKept && (image == nil || image.ImportedAt.Before(p.Since))
	}
	switch name := model.ConditionName(p.Code); {
	case name == model.Insecure, !state.IsDerived(name):
		return false
	case p.Code == routing.WarnAuthMissing, name == model.ServersAtRisk && hasServerReturned(e, p):
		return false
	case (p.Code == model.HostNotServed || name == model.NoIngress) && e.Facts.HasIngressReports():
		return false
	case p.Notice:
		return p.Kind == model.KindCluster && time.Since(r.began) < slowestPoll
	case name == model.DiskLow, name == model.DiskFailed, name == model.ReadOnly, name == model.AuthorityExpiring:
		return false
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
