package appclaims

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Verifier returns the check for the commit of a request, or nil while no operation could be disturbed. Requests ask
// Check themselves, to fail early. This holds the same rules for every path that does not.
func Verifier(v View) state.Verifier {
	if !claims.IsHeldIn(v, claims.Locks|claims.Replaces|claims.Swaps, claims.Cluster()) {
		return nil
	}
	return func(before, after View, changes []*model.Change) error {
		for _, c := range changes {
			if err := verifyChange(before.Unrestricted(), after.Unrestricted(), c); err != nil {
				return err
			}
		}
		return nil
	}
}

func verifyChange(before, after View, c *model.Change) error {
	if a := c.App; a != nil && getsOtherReplicas(appstate.App(before, a.ID), a) {
		return claims.Check(before, claims.Change, Apps(a))
	}
	i := c.Instance
	if i == nil || !i.Reserved {
		return nil
	}
	if old := before.AnyInstance(i.ID); old != nil && old.Reserved {
		return nil
	}
	for _, m := range i.Volumes {
		if claims.MountHolder(before, i, m.Name) == nil {
			continue
		}
		if o := claims.MountHolder(after, i, m.Name); o != nil {
			return o.Refusal()
		}
	}
	return nil
}

func getsOtherReplicas(before, after *model.App) bool {
	return before == nil || before.TargetRelease != after.TargetRelease || before.Replicas != after.Replicas
}
