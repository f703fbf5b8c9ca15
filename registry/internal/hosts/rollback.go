package hosts

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// HasServed reports whether the code of a release has already had the visitors of one of its app's hosts, with the
// present settings of that host. A return to that release then exposes nothing new, whatever the host was like when the
// release was deployed.
func HasServed(v View, a *model.App, release int, key string) bool {
	row := storedHosts.Row(v, key)
	if row == nil || isShielded(storedHosts.Get(v, key)) {
		return false
	}
	if isSameCode(v, a, release, a.CurrentRelease) {
		return true
	}
	changed := state.ObservationOf(row).Settings
	for _, other := range v.Releases(a.ID) {
		wasReplacedLater := other.Status == model.ReleaseReplaced && other.Revision > changed
		if wasReplacedLater && isSameCode(v, a, release, other.Number) {
			return true
		}
	}
	return false
}

// CheckRollback examines the pages at which visitors would newly reach an earlier release of an app without a login. It
// returns CONFLICT if another app had their domain when that release was deployed, because only a rollback of the whole
// project returns the domain too. It only warns if the pages had a restriction that their owner has lifted since.
func CheckRollback(v View, a *model.App, release int) (warnings []model.Warning, _ error) {
	if isSameCode(v, a, release, a.CurrentRelease) {
		return nil, nil
	}
	keys := keysOfOwner(v, a.ID)
	if version := firstVersionWith(v, a, release); version != nil {
		keys = append(keys, KeysOf(hostsOfVersion(v, a.Project, version.Number)[a.Name])...)
	}
	for _, key := range core.Sorted(keys) {
		name, _, _ := strings.Cut(key, "/")
		now, former := RouteOf(v, name, key[len(name):]), hostWhenDeployed(v, a, release, key)
		isReached := now != nil && now.AppID == a.ID && passesRequests(now)
		if !isReached || former == nil || HasServed(v, a, release, key) {
			continue
		}
		if former.AppName != a.Name && !authenticates(now) {
			return nil, model.Errorf(model.Conflict, "release %d of %s was deployed while %s had %s, so it may lack a login: "+
				"run muster project rollback %s, or first give that domain a login",
				release, a.Name, former.AppName, key, a.Project)
		}
		if lost := describeLostRestriction(former, now); lost != "" {
			warnings = append(warnings, model.Warning{
				Code:        model.WarnPathOpened,
				Message:     fmt.Sprintf("release %d was deployed behind %s, which %s no longer has", release, lost, key),
				Avoid:       "run muster project rollback " + a.Project + ", which restores that restriction too",
				Acknowledge: "do nothing",
			})
		}
	}
	return warnings, nil
}

// describeLostRestriction names a kind of restriction that a host has lost entirely, or returns "".
func describeLostRestriction(former, now *model.Host) string {
	switch {
	case authenticates(former) && !authenticates(now):
		return "a login"
	case len(former.AllowFrom) > 0 && len(now.AllowFrom) == 0:
		return "a limit on networks"
	}
	return ""
}
