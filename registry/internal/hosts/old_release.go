package hosts

import (
	"bytes"
	"encoding/json"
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

// ClosedForGood returns a shielded host of a project that no rollout will open, as NAME[/PATH]. It returns "" if there
// is none.
func ClosedForGood(v View, project string) string {
	for _, d := range deferredIn(v, project) {
		if d.isShielded() && d.isOvertaken(v) {
			return d.Key
		}
	}
	return ""
}

// describeShield returns the outage of a shielded host. No ingress reports that outage, because it refuses the requests
// on purpose. But the site is down all the same, also while its app is healthy.
func describeShield(v View, h *model.Host) state.Symptom {
	again := model.Remedy{Title: "Deploy again", Text: "complete the update with %s", Command: "muster up"}
	if h.Pinned { // the Compose file does not name it
		again.Text = "deploy again, and name the domain with the service that is to get it: %s"
		again.Command = "muster up --host SERVICE=" + quoteHost(keyOf(h))
	}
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
			again,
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
	version := firstVersionWith(v, a, release)
	if version == nil {
		return nil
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

// firstVersionWith returns the oldest retained version of an app's project that has the code of a release, or nil.
func firstVersionWith(v View, a *model.App, release int) *model.ProjectVersion {
	hasRelease := func(member model.VersionApp) bool {
		return member.AppID == a.ID && isSameCode(v, a, member.Release, release)
	}
	for _, version := range slices.Backward(core.VersionsOf(v, a.Project)) {
		if slices.ContainsFunc(version.Apps, hasRelease) {
			return version
		}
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
