package disaster

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// absentFiles has a sentence for each image and upload that a recovery has lost, and that nobody has replaced yet. The
// file of an earlier release is only a caution, because a new build does not bring it back.
func (r *Area) absentFiles(v View, order *inventory.Recovery) (missing, cautions []string) {
	if len(order.Missing) == 0 {
		return nil, nil
	}
	needed, earlier := catalog.AbsentFiles(v, r.core.Files)
	for _, name := range needed {
		missing = append(missing, inventory.DescribeLoss(name))
	}
	for _, name := range earlier {
		cautions = append(cautions, name+": it is lost, and only a rollback would need it")
	}
	return missing, cautions
}

// isPlain reports whether an instance belongs to no app and no job, and is neither persistent nor ephemeral.
func isPlain(v View, i *model.Instance) bool {
	return i.AppPath == "" && i.Root == nil && !i.Ephemeral && !i.Isolated && volumes.AppOf(v, i) == nil
}

func plainInstances(v View) (names []string) {
	for i := range v.Instances() {
		if i.Status != model.Terminated && isPlain(v, i) {
			names = append(names, cmp.Or(i.Name, string(i.ID)))
		}
	}
	return names
}

// absentInstances has a sentence for each plain instance that nobody has launched again. A new instance replaces the
// one with its name. Without a name, it replaces one that had none either.
func absentInstances(v View, o outcome) (sentences []string) {
	absent := slices.Clone(o.Instances)
	for i := range v.Instances() {
		if !i.CreatedAt.After(o.BeganAt) || !isPlain(v, i) {
			continue
		}
		k := slices.Index(absent, i.Name)
		if naming.IsInstanceID(i.Name) {
			k = slices.IndexFunc(absent, naming.IsInstanceID)
		}
		if k >= 0 {
			absent = slices.Delete(absent, k, k+1)
		}
	}
	for _, name := range absent {
		sentences = append(sentences, "the instance "+name+" belongs to no app: launch it again")
	}
	return sentences
}

// absentSystems returns the persistent instances from before a recovery that should run and do not.
func absentSystems(v View, o outcome) (absent []*model.Instance) {
	for i := range v.Instances() {
		if state.IsPersistent(i) && i.CreatedAt.Before(o.BeganAt) && claims.ShouldRun(i) && i.Status != model.Running {
			absent = append(absent, i)
		}
	}
	return absent
}

// startingSystems returns the names of those absentSystems that need no help.
func startingSystems(v View, o outcome) (names []string) {
	for _, i := range absentSystems(v, o) {
		isAboutToStart := i.Resumes() && i.HasEnded() && !state.IsStranded(i)
		if isAboutToStart || i.Status == model.Provisioning {
			names = append(names, "instance "+i.Name)
		}
	}
	return names
}
