package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
)

// AppSubject returns the subject of an app.
func AppSubject(a *model.App) string { return "app/" + model.AppPath(a.Project, a.Name) }

// judgeApp keeps a failed release and a paused rollout apart, because they can last for weeks while the app serves.
func (e Explainer) judgeApp(a *model.App) (found []*explain.Finding) {
	if a == nil {
		return nil
	}
	path := model.AppPath(a.Project, a.Name)
	add := func(key, code string, severity model.Severity, summary string) {
		found = append(found, &explain.Finding{
			Key:       key,
			Code:      code,
			Kind:      model.KindApp,
			SubjectID: string(a.ID),
			Name:      path,
			Project:   strings.ToLower(a.Project),
			Severity:  severity,
			Summary:   summary,
			Explain:   func() *model.Why { return e.forProblem().App(a) },
			Covered:   len(found) > 0 && !found[0].Tolerated,
			Settings:  a.AlertSettings,
			Source:    a,
		})
	}
	v := e.replicasVerdict(a)
	if v.State == string(model.AppPaused) {
		if sick, _ := e.sickReplicas(a); len(sick) > 0 {
			v.State = state.Degraded
		}
	}
	if v.Severity.IsProblem() && v.State != rolledBack && v.State != string(model.AppPaused) {
		add(AppSubject(a), appproblem.AppUnhealthy, v.Severity, fmt.Sprintf("app %s is %s", path, v.State))
		sick, _ := e.sickReplicas(a)
		found[0].Recurs = slices.ContainsFunc(sick, e.KeepsCrashing)
	} else if e.isInterrupted(a) {
		add(AppSubject(a), appproblem.AppUnhealthy, model.SeverityCritical, "app "+path+" has no ready replica")
		found[0].Tolerated = true
	} else if isLeftStopped(a) {
		add(AppSubject(a), appproblem.AppUnhealthy, model.SeverityCritical, describeLeftStopped(a))
	}
	if code, severity, summary := e.overrunOf(a); code != "" {
		for _, f := range found {
			f.Cause, f.Covered = explain.KeyOf(AppSubject(a), code), true
		}
		add(explain.KeyOf(AppSubject(a), code), code, severity, summary)
		found[len(found)-1].Covered = false
	}
	if a.Status == model.AppPaused {
		add(explain.KeyOf(AppSubject(a), appproblem.RolloutPaused), appproblem.RolloutPaused, model.SeverityWarning,
			fmt.Sprintf("the rollout of app %s is paused", path))
	}
	if failed := e.failedRelease(a); failed != nil && a.Desired == model.WantRunning && a.CurrentRelease > 0 {
		add(explain.KeyOf(AppSubject(a), appproblem.ReleaseFailed), appproblem.ReleaseFailed, model.SeverityWarning,
			fmt.Sprintf("release %d of app %s has failed", failed.Number, path))
	} else if hasFailedRoute(a) {
		add(explain.KeyOf(AppSubject(a), appproblem.ReleaseFailed), appproblem.ReleaseFailed, model.SeverityWarning,
			fmt.Sprintf("the change of %s in app %s has failed", a.Reason().Subject, path))
	}
	if names := e.missedSecrets(a); len(names) > 0 {
		add(explain.KeyOf(AppSubject(a), problemcode.SecretOutdated), problemcode.SecretOutdated, model.SeverityWarning,
			describeMissedSecrets(a, names))
		if f := found[len(found)-1]; f.Covered {
			f.Cause = found[0].Key
		}
	}
	return found
}
