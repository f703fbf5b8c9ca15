package appstate

import (
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const formerProjects = state.Kind[FormerProject](model.KindSetting)

// FormerProject is a project that was removed with its volumes, and has left something under its name.
type FormerProject struct {
	Source     string    `json:"source"`
	Repository string    `json:"repository"`
	RemovedAt  time.Time `json:"removedAt"`
	Revision   int64     `json:"revision"` // the last one before its removal
}

// Leftovers lists what a removed project has left behind. A new project with the same name would inherit it.
// A further kind also belongs in holderOfName and releaseName of package copies.
type Leftovers struct {
	Keys, Variables, Secrets, Jobs, Images, Volumes, Silences, Allowances, Settings, PlainObjects bool
}

func formerProjectKey(name string) string { return "former-project/" + name }

// RecordFormerProject notes the end of a project whose record is about to be forgotten. It deletes the project's
// ended rehearsals, whose logs the next project of that name could read.
func RecordFormerProject(v View, w *Writes, name string, o FormerProject) error {
	const reason = "the project was removed"
	for _, rehearsal := range RehearsalsOf(v, name) {
		if rehearsal.Work == nil {
			Rehearsals.Delete(v, w, RehearsalKey(rehearsal.ID), reason)
		}
	}
	o.Revision = v.Head().Revision
	if o.findLeftovers(v, name, o.RemovedAt) == (Leftovers{}) {
		formerProjects.Delete(v, w, formerProjectKey(name), reason)
		return nil
	}
	return formerProjects.Put(w, formerProjectKey(name), &o, nil, reason)
}

// LeftoversOf returns the removed project of a name in lower case, and what is left of it. It returns nil if nothing is,
// or if the name is in use again. v has no scope.
func LeftoversOf(v View, name string, now time.Time) (*FormerProject, Leftovers) {
	o, p := formerProjects.Get(v, formerProjectKey(name)), state.Projects.Get(v, name)
	isRemembered := p != nil && p.Applied != nil
	switch {
	case isRemembered && p.Applied.Status == model.ProjectRemoved:
		o = &FormerProject{Source: p.Applied.Source, RemovedAt: now, Revision: v.Head().Revision}
	case isRemembered, o == nil:
		return nil, Leftovers{}
	}
	left := o.findLeftovers(v, name, now)
	left.Settings = isRemembered
	if left == (Leftovers{}) || state.HasOwners(v, name) {
		return nil, Leftovers{}
	}
	return o, left
}

func (o FormerProject) findLeftovers(v View, name string, now time.Time) (left Leftovers) {
	own := v
	own.Scope = state.ProjectScope(model.KeyScope{Project: name})
	left.Variables = o.hasLeftRows(v, model.KindProjectVariable, name)
	left.Secrets = o.hasLeftRows(v, model.KindSecret, name)
	for k := range v.Keys() {
		isActive := k.Scope.Project == name && k.StatusAt(now) == model.KeyActive
		left.Keys = left.Keys || isActive && !k.CreatedAt.After(o.RemovedAt)
	}
	for _, j := range Jobs.From(own, "") {
		left.Jobs = left.Jobs || !j.CreatedAt.After(o.RemovedAt)
	}
	for i := range state.PlainInstancesIn(v, name) {
		left.PlainObjects = left.PlainObjects || !i.CreatedAt.After(o.RemovedAt)
	}
	for s := range state.ExternalServicesIn(v, name) {
		left.PlainObjects = left.PlainObjects || !s.CreatedAt.After(o.RemovedAt)
	}
	for i := range v.Images() {
		left.Images = left.Images || own.Scope.OwnsName(i.Name) && i.Revision <= o.Revision
	}
	for record := range v.VolumeRecords() {
		hasData := record.Owner != "" || len(record.Backups)+len(record.Kept) > 0
		left.Volumes = left.Volumes || hasData && own.Scope.SeesVolume(v, record.Name)
	}
	for _, silence := range state.Kind[model.AlertSilence](model.KindAlertSilence).From(own, "") {
		left.Silences = left.Silences || silence.Until.After(now)
	}
	for key, p := range state.Projects.From(v, "") {
		for _, caller := range p.Allowed {
			project, _, _ := strings.Cut(caller, "/")
			left.Allowances = left.Allowances || key == name || strings.EqualFold(project, name)
		}
	}
	return left
}

// hasLeftRows reports whether an object PROJECT/NAME of a kind is unchanged since the removal.
func (o FormerProject) hasLeftRows(v View, kind model.ChangeKind, project string) bool {
	for row := range state.Kind[any](kind).RowsUnder(v, project+"/") {
		if row.Revision <= o.Revision {
			return true
		}
	}
	return false
}

// Describe names each kind of leftover of a project, with the command that shows or removes it.
func (l Leftovers) Describe(project string) string {
	var parts []string
	add := func(isLeft bool, what, command string) {
		if isLeft {
			parts = append(parts, what+" (muster "+command+")")
		}
	}
	add(l.Keys, "access keys that still work", "key list")
	add(l.Variables, "variables", "project env list "+project)
	add(l.Secrets, "secrets", "secret list")
	add(l.Jobs, "jobs", "job list")
	add(l.PlainObjects, "instances or services",
		"instance list --project "+project+", muster service list --project "+project)
	add(l.Images, "images", "image list")
	add(l.Volumes, "volumes or backups", "volume list, muster volume list-backups")
	add(l.Silences, "silences", "alert list")
	add(l.Allowances, "allowed connections", "project list")
	add(l.Settings, "settings", "down -p "+project+" --volumes, which also deletes its volumes")
	return strings.Join(parts, ", ")
}

func checkName(v View, project string, now time.Time) error {
	if former, left := LeftoversOf(v, project, now); former != nil {
		return model.Errorf(model.Conflict, "the removed project %s has left %s, which would go to the holder of this "+
			"key: choose another name, or remove them; if it is the same project, first deploy it again",
			project, left.Describe(project))
	}
	return nil
}
