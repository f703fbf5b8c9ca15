package appclaims

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

func findRehearsals(v View, near claims.Subject) (found []*claims.Operation) {
	if near.Cluster {
		for _, r := range appstate.Rehearsals.From(v, "") {
			if r.Work != nil {
				found = append(found, rehearsalOperation(v, r))
			}
		}
		return found
	}
	for _, project := range near.Projects {
		if r := appstate.OpenRehearsal(v, project); r != nil {
			found = append(found, rehearsalOperation(v, r))
		}
	}
	return found
}

func rehearsalOperation(v View, r *appstate.Rehearsal) *claims.Operation {
	o := &claims.Operation{Record: r.ID, Jobs: r.Work.Jobs}
	o.ID, o.Kind = "rehearsal:"+r.ID, model.OperationRehearsal
	o.Subject, o.Project = r.Project, r.Project
	o.Summary = fmt.Sprintf("%s is rehearsing an update of %s", r.Actor, r.Project)
	o.Step, o.Actor, o.StartedAt = r.StatusReason, r.Actor, r.CreatedAt
	if c := appstate.CopyNamed(v, r.Copy); c != nil && c.Owner == r.ID {
		o.Jobs = claims.Union(o.Jobs, jobsOfCopy(c))
	}
	if r.Result == model.RehearsalPending || r.Apply && r.Result == model.RehearsalPassed {
		o.CancelCommand = "muster project rehearsal " + r.Project + " --cancel"
	}
	o.Hold(claims.Rehearses, claims.Project(r.Project))
	if r.Work.Exclusive {
		o.Hold(claims.Reserves, claims.Project(r.Project))
	}
	return o
}

// findCopies finds the copies that a person has requested, until their apps are deployed. Only their jobs hold anything.
func findCopies(v View) (found []*claims.Operation) {
	for name, c := range appstate.Copies.From(v, "") {
		if c.Status != model.CopyRestoring || c.Purpose != model.CopyRequested {
			continue
		}
		o := &claims.Operation{Record: name, Jobs: jobsOfCopy(c)}
		o.ID, o.Kind = "copy:"+name, model.OperationCopy
		o.Subject, o.Project = name, c.CopyOf
		o.Summary = fmt.Sprintf("%s is being copied as %s", c.CopyOf, name)
		o.Step, o.Actor, o.StartedAt = "restoring its volumes", c.Actor, c.CreatedAt
		o.CancelCommand = "muster down -p " + name
		found = append(found, o)
	}
	return found
}

func jobsOfCopy(c *model.ProjectCopy) (ids []string) {
	for _, volume := range c.Volumes {
		if volume.Job != "" {
			ids = append(ids, volume.Job)
		}
	}
	return ids
}

// LocalRestoresAfter returns the volumes of a backup that a rehearsal or a clone will restore on the same node, with
// their new names.
func LocalRestoresAfter(v View, job string) model.Map {
	for _, r := range appstate.Rehearsals.From(v, "") {
		if r.Work != nil && slices.Contains(r.Work.Jobs, job) {
			return r.Work.LocalRestores
		}
	}
	return localCloneAfter(v, job)
}
