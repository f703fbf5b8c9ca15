package hosts

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// CheckTermination returns CONFLICT if a restricted path of an instance would pass to a host that lacks the restriction.
func CheckTermination(v View, i *model.Instance) error {
	seesHosts := v.Scope.All()
	v.Scope = state.Scope{}
	if !state.HasDomain(v, i) {
		return nil
	}
	openings := openingsWithout(v, model.AppID(i.ID))
	if len(openings) == 0 {
		return nil
	}
	if !seesHosts {
		return model.Errorf(model.Conflict, "the termination of %s would make a restricted path of a domain public: "+
			"use a key that is not limited to some nodes", i.Name)
	}
	return openings[0].removalRefusal()
}

// CheckRemoval is CheckTermination for apps that are removed together. It only refuses if the path would pass to an app
// with the same image, which has the same pages.
func CheckRemoval(v View, apps ...*model.App) error {
	v.Scope = state.Scope{}
	var ids []model.AppID
	for _, a := range apps {
		ids = append(ids, a.ID)
	}
	for _, o := range openingsWithout(v, ids...) {
		owner, heir := v.App(o.before.AppID), v.App(o.after.AppID)
		if owner != nil && heir != nil && haveSameImage(v, owner, heir) {
			return o.removalRefusal()
		}
	}
	return nil
}

func haveSameImage(v View, a, b *model.App) bool {
	first, second := v.Release(a.ID, a.TargetRelease), v.Release(b.ID, b.TargetRelease)
	if first == nil || second == nil || first.Spec.DeployURL != second.Spec.DeployURL {
		return false
	}
	sameDigest := first.ImageDigest != "" && first.ImageDigest == second.ImageDigest
	return sameDigest || first.Spec.Image == second.Spec.Image
}

// openingsWithout returns the paths that lose a restriction when the hosts of some owners are gone.
func openingsWithout(v View, owners ...model.AppID) []Opening {
	var keys []string
	var removed []*model.Host
	for _, id := range owners {
		keys = append(keys, KeysOf(InputsOf(v, id))...)
		removed = append(removed, Of(v, id)...)
	}
	after := RoutesOf(v, keys)
	for _, h := range removed {
		delete(after[h.Name], h.Path)
	}
	passesToWildcard := func(o Opening) bool { return o.before.Name != o.after.Name } // which has its own pages
	return slices.DeleteFunc(Openings(RoutesOf(v, keys), after), passesToWildcard)
}

func (o Opening) removalRefusal() error {
	return model.Errorf(model.Conflict, "without %s, %s: restrict %s first, or accept that with %s",
		describeOwner(o.before), o.Warning(false).Message, keyOf(o.after), o.Removal())
}
