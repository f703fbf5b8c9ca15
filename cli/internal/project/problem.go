package project

import (
	"cmp"
	"context"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// problems has the summaries of the open problems by project, worst first.
type problems map[string][]string

// readProblems returns none if the server is too old, or the key may not read them.
func readProblems(ctx context.Context, api *client.Client) problems {
	found := problems{}
	if h, err := api.ClusterHealth(ctx); err == nil {
		for _, p := range h.Problems {
			if !p.Notice {
				found[p.Project] = append(found[p.Project], p.Summary)
			}
		}
	}
	return found
}

// stateOf returns the word that `muster why` has for a project. Its status counts only the replicas of its apps.
func (all problems) stateOf(p *client.Project) string {
	status := cmp.Or(p.Applied, &model.AppliedProject{}).Status
	if len(all[p.Name]) > 0 && (status == "" || status == model.ProjectRunning) {
		return string(model.ProjectDegraded)
	}
	return string(status)
}

// markDegraded returns a project for printing, with its worst problem in place of the status RUNNING.
func (all problems) markDegraded(p *client.Project) *client.Project {
	if p.Applied == nil || all.stateOf(p) == string(p.Applied.Status) {
		return p
	}
	shown := new(*p)
	shown.Applied = new(*p.Applied)
	shown.Applied.Status = model.ProjectDegraded
	shown.Applied.StatusReason = all[p.Name][0] + "; see muster why " + p.Name
	return shown
}
