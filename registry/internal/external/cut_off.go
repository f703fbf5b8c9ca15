package external

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/problemcode"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const (
	// doubtFor is how long the silence of a service may be blamed on the server's own network.
	doubtFor = 5 * time.Minute
	// fewestAddresses is the number of checked addresses below which a majority says nothing.
	fewestAddresses = 3
)

func (r *Area) isNewlySilent(s *model.Service) bool {
	return s.Maintenance == nil && r.now().Sub(s.External.SilentSince).Abs() < doubtFor
}

// hasRecentSilence reports whether time alone may begin or end the doubt.
func (r *Area) hasRecentSilence(v state.View) bool {
	for s := range state.SilentServices(v) {
		if state.IsInDoubt(s) || r.isNewlySilent(s) {
			return true
		}
	}
	return false
}

// writeDoubt marks the newly silent services while the server seems cut off, and clears all other marks.
func (r *Area) writeDoubt(v state.View, w *state.Writes) {
	doubted := r.doubtedAddresses(v)
	for s := range state.SilentServices(v) {
		inDoubt := doubted[s.Address()] && r.isNewlySilent(s)
		if inDoubt == s.External.InDoubt {
			continue
		}
		next := s.Clone()
		next.External = new(*s.External)
		next.External.InDoubt = inDoubt
		if inDoubt {
			w.Service(next, "most checked addresses do not answer, so the server may be cut off")
		} else {
			w.Service(next, "its silence counts as its own failure")
		}
	}
}

// doubtedAddresses returns the newly silent addresses, if they are more than half of those that are checked.
func (r *Area) doubtedAddresses(v state.View) map[string]bool {
	silent, latest := map[string]bool{}, map[string]time.Time{}
	for s := range state.Where(state.SilentServices(v), r.isNewlySilent) {
		silent[s.Address()] = true
		if s.External.SilentSince.After(latest[s.Address()]) {
			latest[s.Address()] = s.External.SilentSince
		}
	}
	if 2*len(silent) <= fewestAddresses {
		return nil
	}
	checked := map[string]bool{}
	for s := range state.ExternalServices(v) {
		if s.Maintenance != nil || !slices.ContainsFunc(s.Checks, model.Check.Connects) {
			continue
		}
		checked[s.Address()] = true
		if silent[s.Address()] && r.hasPassedSince(s, latest[s.Address()]) {
			delete(silent, s.Address()) // only one of its ports is silent
		}
	}
	if len(checked) < fewestAddresses || 2*len(silent) <= len(checked) {
		return nil
	}
	return silent
}

// hasPassedSince reports whether a check that connects to a service has been found OK after a time.
func (r *Area) hasPassedSince(s *model.Service, since time.Time) bool {
	return slices.ContainsFunc(r.fleet.CheckResults(s), func(result model.CheckResult) bool {
		connects := func(check model.Check) bool { return check.Name == result.Name && check.Connects() }
		hasPassed := result.Status == model.CheckOK && result.At != nil && result.At.After(since)
		return hasPassed && slices.ContainsFunc(s.Checks, connects)
	})
}

// Symptoms returns the problem that the server seems cut off, or nothing.
func Symptoms(v state.View) []state.Symptom {
	if !state.IsCutOff(v) {
		return nil
	}
	var silent []string
	for service := range state.Where(state.SilentServices(v), state.IsInDoubt) {
		silent = append(silent, service.Name+"@"+service.Address())
	}
	return []state.Symptom{{
		Code:     problemcode.ServerCutOff,
		Kind:     model.KindCluster,
		Severity: model.SeverityCritical,
		Summary:  "most external services have stopped answering the server, which may be cut off",
		Because: []string{
			"more than half of the checked addresses neither accept nor refuse connections",
			"these services may be down: " + core.JoinFirst(silent, ", "),
			fmt.Sprintf("their entries stay in the discovery feed as STALE, for at most %s", phrase.Span(doubtFor)),
		},
		Remedies: []model.Remedy{{
			Title:   "Check the network",
			Text:    "restore the network between the server and these services: %s",
			Command: "muster service list --health UNHEALTHY",
		}},
	}}
}
