package hosts

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

func isShielded(h *model.Host) bool {
	return h != nil && slices.Contains(h.Withheld, routing.OldRelease)
}

// shielded returns a copy that refuses all requests.
func (f hostForm) shielded() hostForm {
	f.Host = new(*f.Host)
	f.Host.Withheld = append(slices.Clone(f.Host.Withheld), routing.OldRelease)
	return f
}

// unshielded returns a host, which may be nil, as its owner has described it. Inputs and versions never have the shield,
// because each update decides about it again.
func unshielded(h *model.Host) *model.Host {
	if !isShielded(h) {
		return h
	}
	h = new(*h)
	h.Withheld = without(h.Withheld, []string{routing.OldRelease})
	return h
}

// shieldedNames returns the domain names that have a shielded host.
func shieldedNames(v View) (names []string) {
	v.Scope = state.Scope{}
	for _, list := range state.WithPrefix(v, deferredHosts, deferredKey("")) {
		for _, d := range list.Changes {
			if name, _, _ := strings.Cut(d.Key, "/"); d.isShielded() {
				names = append(names, name)
			}
		}
	}
	return names
}

// describeShield returns the outage of a shielded host. No ingress reports that outage, because it refuses the requests
// on purpose. But the site is down all the same, also while its app is healthy.
func describeShield(v View, h *model.Host) state.Symptom {
	return state.Symptom{
		Code:       model.HostNotServed,
		Kind:       model.KindHost,
		Name:       keyOf(h),
		App:        h.AppID,
		Severity:   model.SeverityCritical,
		IsDowntime: true,
		Summary:    "requests to " + keyOf(h) + " get 403, because the update of " + h.AppName + " is unfinished",
		Because:    []string{whyDeferred(v, h)},
		Remedies: []model.Remedy{
			{Title: "Deploy again", Text: "complete the update with %s", Command: "muster up"},
			{
				Title:   "Open the domain",
				Text:    "or, if the release that runs may be reached directly, open the domain with %s",
				Command: "muster deploy " + h.AppName + " --host " + quoteHost(keyOf(h)),
			},
		},
	}
}

// needsShield reports whether the visitors of a host would newly reach a release that the update replaces, and that was
// not deployed for them. old is the host that has got their requests so far, or nil.
func (c comparison) needsShield(v View, key string, old *model.Host, to *model.App) bool {
	isReachedAlready := old != nil && old.AppID == to.ID && !isShielded(old)
	if isReachedAlready || !c.updates(to) {
		return false
	}
	comesFromOther := old != nil && old.RedirectTo == "" && isOfProject(old, c.project)
	wanted := to.TargetRelease
	if unfinished := unfinishedRelease(v, to); unfinished > 0 {
		wanted = unfinished
	}
	for _, release := range presentReleases(v, to) {
		if isSameCode(v, to, release, wanted) {
			continue
		}
		owner := ownerWhenDeployed(v, to, release, key)
		isShieldedAlready := isShielded(old) && old.AppID == to.ID
		hadOtherOwner := owner != "" && owner != to.Name
		movesToUnknownRelease := owner == "" && comesFromOther
		if isShieldedAlready || hadOtherOwner || movesToUnknownRelease {
			return true
		}
	}
	return false
}

// keepsOldRelease reports whether a rollback leaves an app with the release because of which a host is shielded. It
// then restores a version that was recorded after a failure, as the server does by itself if the backup of an update
// fails, so nobody has asked for the host to open.
func (c comparison) keepsOldRelease(v View, key string, old *model.Host, to *model.App) bool {
	if !c.isRollback || !isShielded(old) || old.AppID != to.ID || to.CurrentRelease == 0 {
		return false
	}
	return isSameCode(v, to, to.CurrentRelease, to.TargetRelease) && ownerWhenDeployed(v, to, to.CurrentRelease, key) != to.Name
}

// presentReleases returns the releases that may get the requests of an app: the current one, to which a failed rollout
// returns, and those of its replicas.
func presentReleases(v View, a *model.App) (numbers []int) {
	if a.CurrentRelease > 0 {
		numbers = append(numbers, a.CurrentRelease)
	}
	for s := range v.ReplicasOf(a.ID) {
		if s.Desired == model.WantRunning && s.Replica.Number > 0 {
			numbers = append(numbers, s.Replica.Release)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

func isSameCode(v View, a *model.App, one, other int) bool {
	return catalog.IsOrRepeats(v, a, max(one, other), min(one, other))
}

// ownerWhenDeployed returns the name of the app that had the requests of NAME[/PATH] in the first retained version with a
// release. It returns "" if no app had them, or if no version has the release.
func ownerWhenDeployed(v View, a *model.App, release int, key string) string {
	return core.ValueOrZero(hostWhenDeployed(v, a, release, key)).AppName
}

// hostWhenDeployed returns the host that passed the requests of NAME[/PATH] on in the first retained version with a
// release, or nil.
func hostWhenDeployed(v View, a *model.App, release int, key string) *model.Host {
	hasRelease := func(member model.VersionApp) bool {
		return member.AppID == a.ID && isSameCode(v, a, member.Release, release)
	}
	for _, version := range slices.Backward(core.VersionsOf(v, a.Project)) {
		if !slices.ContainsFunc(version.Apps, hasRelease) {
			continue
		}
		routes := Routes{}
		for name, inputs := range hostsOfVersion(v, a.Project, version.Number) {
			for _, in := range inputs {
				routes.AddFormer(v, name, in)
			}
		}
		if h := routes.find(key); h != nil && h.RedirectTo == "" {
			return h
		}
		return nil
	}
	return nil
}

// hostsOfVersion returns the hosts of a project's version by the names of their apps; nil if it is not retained.
func hostsOfVersion(v View, project string, number int) (byApp map[string][]model.HostInput) {
	if row := core.ProjectVersions.Row(v, core.VersionKey(project, number)); row != nil {
		_ = json.NewDecoder(bytes.NewReader(row.Sealed)).Decode(&byApp) // its first line; a rollback reports errors
	}
	return byApp
}

// isOldReleaseGone reports whether the new app of a change runs nothing but the release that its visitors are to get.
func (d deferred) isOldReleaseGone(v View) bool {
	to := v.App(d.To)
	isOther := func(release int) bool { return !isSameCode(v, to, release, to.CurrentRelease) }
	return hasRolledOut(v, to, d.ToRelease) && !slices.ContainsFunc(presentReleases(v, to), isOther)
}

// CheckRollback examines the domains through which visitors would reach an earlier release of an app without a login.
// It returns CONFLICT if another app had such a domain when that release was deployed, because only a rollback of the
// whole project returns the domain too. It only warns if the domain had a login, which its owner has lifted since.
func CheckRollback(v View, a *model.App, release int) (warnings []model.Warning, _ error) {
	if isSameCode(v, a, release, a.CurrentRelease) {
		return nil, nil
	}
	for _, h := range Of(v, a.ID) {
		former := hostWhenDeployed(v, a, release, keyOf(h))
		switch {
		case former == nil || !passesRequests(h) || authenticates(h):
		case former.AppName != a.Name:
			return nil, model.Errorf(model.Conflict, "release %d of %s was deployed while %s had %s, so it may lack a login: "+
				"run muster project rollback %s, or first give that domain a login",
				release, a.Name, former.AppName, keyOf(h), a.Project)
		case authenticates(former):
			warnings = append(warnings, model.Warning{
				Code:        model.WarnPathOpened,
				Message:     fmt.Sprintf("release %d was deployed behind a login, which %s no longer has", release, keyOf(h)),
				Avoid:       "run muster project rollback " + a.Project + ", which restores that login too",
				Acknowledge: "do nothing",
			})
		}
	}
	return warnings, nil
}
